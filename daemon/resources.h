/* Adapts the process to the system's limits on memory, threads and open files.
 *
 * Call resources_prepare() from the main thread, before other threads start. */
#ifndef HOLDFAST_DAEMON_RESOURCES_H
#define HOLDFAST_DAEMON_RESOURCES_H

#include "base/core/budget.h"
#include "base/core/error.h"

/* Returns the memory budget of the node, and warns of limits that are too low. Starts the thread
 * pool of libuv; if the limits do not allow that, logs the cause and exits with status 1. */
struct budget resources_prepare(void);

/* Make malloc() keep freed memory for reuse. Call this only after the state is open: while opening,
 * LMDB allocates large zeroed tables and uses little of them. In reused memory, calloc() would have
 * to clear every page; fresh pages are already zero, and stay untouched. */
void resources_keep_memory(const struct budget *budget);

/* If @error reports that a library or the kernel had no memory, log which limit to raise. */
void resources_explain(const struct error *error);

#endif
