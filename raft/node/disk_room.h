/* Decides whether new data fits into the space that deletions have freed inside the state file. The
 * file does not shrink while the node runs, so the file system does not report that space as free.
 *
 * Only space by which the state has shrunk counts, not every free page: a busy file always has free
 * pages, and still grows. No I/O. */
#ifndef HOLDFAST_RAFT_DISK_ROOM_H
#define HOLDFAST_RAFT_DISK_ROOM_H

#include <stdbool.h>
#include <stdint.h>

struct disk_usage {
    uint64_t free_bytes; /* Free space in the file system. */
    uint64_t file_bytes; /* Size of the state file. */
    uint64_t used_bytes; /* Bytes in use within the state file. */
};

/* Initialize with zeros, and set floor_bytes. */
struct disk_room {
    uint64_t floor_bytes; /* --free-disk-floor */
    /* Private. */
    struct disk_usage last;
    uint64_t peak_bytes;  /* The size that the state can reach without growing the file. */
    uint64_t grown_bytes; /* File growth that happened although the state was below peak_bytes. */
    bool has_room;
};

/* Record a new measurement. Returns true if writes can be accepted even below --free-disk-floor:
 * the state file has room for them, and a quarter of the floor is free for the log and the journal.
 * The disk and the file together have five eighths of it, for the flush of a large transaction. */
bool disk_room_update(struct disk_room *room, const struct disk_usage *usage);

#endif
