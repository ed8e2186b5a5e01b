/* Decides whether new data fits into the space that deletions have freed inside the state file. The
 * file never shrinks, so the file system does not show that space.
 *
 * Only a decrease of the state counts, not every free page: a busy file always has free pages, and
 * still grows. Pure. */
#ifndef HOLDFAST_RAFT_DISK_ROOM_H
#define HOLDFAST_RAFT_DISK_ROOM_H

#include <stdbool.h>
#include <stdint.h>

struct disk_usage {
    uint64_t free_bytes; /* Of the file system. */
    uint64_t file_bytes; /* Of the state file. */
    uint64_t used_bytes; /* Of that file. */
};

/* Zeroed, with the first field set. */
struct disk_room {
    uint64_t floor_bytes; /* --free-disk-floor */
    /* Private. */
    struct disk_usage last;
    uint64_t peak_bytes;  /* The state is expected to reach this size within the file. */
    uint64_t grown_bytes; /* Growth of the file while the state was growing below that size. */
    bool has_room;
};

/* Take a new measurement. True: writes can be accepted even below the floor, because the file has
 * room for them, and half of the floor remains for the log and the journal. */
bool disk_room_update(struct disk_room *room, const struct disk_usage *usage);

#endif
