/* Restarts the process with execve(), so the process id stays the same and no supervisor is needed.
 * This ends all threads, closes the open files, and releases their locks. */
#ifndef HOLDFAST_DAEMON_RESTART_H
#define HOLDFAST_DAEMON_RESTART_H

#include "raft/node/node.h"

/* State that the process passes to its successor across a restart. */
struct restart_note {
    /* The value of node_owns_drain() before the restart. If true, an existing drain survives the
     * restart. If false, the drain ends, as on a normal start. */
    bool owns_drain;
    enum snapshot_fault snapshot_fault;
};

/* Call this first, from the main thread. @argv must stay valid. Returns the previous process's
 * note, or a zeroed note if this is not a restart. */
struct restart_note restart_init(char **argv);

/* Restart the process, and pass it @note. Returns only on failure, after logging the cause. */
void restart_with(struct restart_note note);

/* Like restart_with() with a zeroed note, but safe in a signal handler. Logs nothing. */
void restart_in_handler(void);

#endif
