/* Tells whether data arrives on a TCP socket that another module reads, and may close at any time.
 * Zero it before use. One thread uses it. */
#ifndef HOLDFAST_RAFT_ARRIVALS_H
#define HOLDFAST_RAFT_ARRIVALS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct arrivals {
    /* Private. */
    int fd;
    ino_t inode; /* Identifies the socket, since @fd may be reused. 0: none. */
    uint32_t n_segments;
};

/* @fd stays the caller's. */
void arrivals_watch(struct arrivals *arrivals, int fd);

/* Has data arrived since the last call? Data that waits for a lost packet counts too. */
bool arrivals_poll(struct arrivals *arrivals);

#endif
