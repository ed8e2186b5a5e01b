/* Fits the process to the limits that the system sets for it: memory, threads and open files.
 *
 * Main thread only, before other threads start. */
#ifndef HOLDFAST_DAEMON_RESOURCES_H
#define HOLDFAST_DAEMON_RESOURCES_H

#include "base/core/budget.h"
#include "base/core/error.h"

/* Returns the memory budget of the node, and warns of limits that are too low. Starts the thread
 * pool of libuv; if the limits do not allow that, logs the cause and exits with status 1. */
struct budget resources_prepare(void);

/* Let malloc() keep free memory for the next allocations. Call it after the state is open: LMDB
 * allocates large zeroed tables and uses little of them, and only new pages need no clearing. */
void resources_keep_memory(const struct budget *budget);

/* If @error reports that a library or the kernel had no memory, log which limit to raise. */
void resources_explain(const struct error *error);

#endif
