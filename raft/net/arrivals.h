/* Detects incoming data on a TCP socket that another module reads and may close at any time.
 * Zero the struct before use. Not thread-safe. */
#ifndef HOLDFAST_RAFT_ARRIVALS_H
#define HOLDFAST_RAFT_ARRIVALS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct arrivals {
    /* Private. */
    int fd;
    ino_t inode; /* Identifies the socket, since @fd may be reused; 0 if none is watched. */
    uint32_t n_segments;
};

/* Start watching the socket @fd. The caller keeps ownership of it. */
void arrivals_watch(struct arrivals *arrivals, int fd);

/* True if data has arrived since the last call, including data queued behind a lost packet. */
bool arrivals_poll(struct arrivals *arrivals);

#endif
