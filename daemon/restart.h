/* The process starts its program again under the same process id, so that no supervisor is needed.
 * What it holds is closed by that, with its locks, and its threads end. */
#ifndef HOLDFAST_DAEMON_RESTART_H
#define HOLDFAST_DAEMON_RESTART_H

#include "raft/node/node.h"

/* What a process tells the next one. */
struct restart_note {
    bool owns_drain; /* See struct node_options. */
    enum snapshot_fault snapshot_fault;
};

/* First, from the main thread; @argv is borrowed. Gives the note of the last process, or zeros. */
struct restart_note restart_init(char **argv);

/* Returns if it failed, after logging why. */
void restart_with(struct restart_note note);

/* The same with a note of zeros, for a signal handler. It logs nothing. */
void restart_in_handler(void);

#endif
