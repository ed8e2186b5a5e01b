/* A thread that looks at what may wait for a disk: the free space, the member
 * table, and whether the files of this node are still there, ten times a second. When the table
 * does not say what is true of this node, it submits a command that does. It also saves where
 * members were reached last, and how much of --feature-delay has passed. */
#ifndef HOLDFAST_RAFT_WATCHER_H
#define HOLDFAST_RAFT_WATCHER_H

#include <stdatomic.h>

#include "base/os/files.h"
#include "raft/net/known_places.h"
#include "raft/members/members.h"
#include "raft/node/level_file.h"

struct node;
struct watcher;

struct watcher_options {
    struct node *node; /* For node_submit() and node_status(). */
    struct store *store;
    struct members *members;
    struct mailbox *home;   /* Of the consensus thread. */
    const char *directory;  /* Whose file system is watched. */
    uint64_t free_disk_floor_bytes;
    struct files_temporary temporary;
    struct member_row self; /* What the table should say; copied. */
    /* Files that must stay where they are (raft/node/presence.h); ends with NULL. */
    const char *const *files;
    struct known_places *places; /* Saved by the thread. */
    struct level_file level_file; /* Already loaded. The thread saves it. */
    struct authority_file *authority; /* Or NULL. */
    unsigned authority_look_ms;       /* Between two reads of it. 0: AUTHORITY_LOOK_MS. */
    /* Until this is set, a drain in the table is that of an earlier process, and the thread ends it.
     * It is set when that is done, or when the node has caught up and is not drained. */
    atomic_bool *owns_drain;
    void *data;
    /* From the thread, at each look. */
    void (*on_look)(void *data);
    /* One of them is gone, so the node must end. From the thread, once. */
    void (*on_lost_files)(void *data, unsigned file, const struct error *error);
};

/* Looks once before it returns. STATUS_IO. */
MUST_USE enum status watcher_open(const struct watcher_options *options, struct watcher **watcher,
                                  struct error *error);

/* Any thread: as of the last look. */
uint64_t watcher_free_disk_bytes(const struct watcher *watcher);
uint64_t watcher_free_soon_bytes(const struct watcher *watcher); /* See files_free_soon(). */
bool watcher_has_room_in_file(const struct watcher *watcher); /* See disk_room.h. */

/* End the thread. What it submitted must come back before watcher_close(). Accepts NULL. */
void watcher_stop(struct watcher *watcher);
void watcher_close(struct watcher *watcher); /* Accepts NULL. */

#endif
