/* Detects threads that are stuck in an endless loop: they have used WATCHDOG_LIMIT_S of CPU time
 * without making progress. Waiting uses no CPU time, so a slow disk or a stopped process never
 * triggers the watchdog.
 *
 * There is one watchdog per process. Threads may register before it starts checking them. */
#ifndef HOLDFAST_BASE_WATCHDOG_H
#define HOLDFAST_BASE_WATCHDOG_H

#include <stdbool.h>

#include "base/core/error.h"

#define WATCHDOG_LIMIT_S 10u

/* What happens after a stuck thread was logged with its backtrace. */
enum watchdog_action {
    WATCHDOG_EXIT,  /* The process exits at once. */
    WATCHDOG_REPORT /* watchdog_has_stuck_thread() is true until the thread continues. */
};

/* Start the watchdog thread, which runs until the process ends. Returns STATUS_IO on failure. */
MUST_USE enum status watchdog_start(int exit_status, struct error *error);

/* Start watching the calling thread, which must call watchdog_leave() before it exits. @name
 * must stay valid until then. */
void watchdog_enter(const char *name, enum watchdog_action action);
void watchdog_leave(void);

/* Record that the calling thread has returned to its loop. Also call this between the items of a
 * finite batch whose size depends on clients; otherwise a large batch could look like an endless
 * loop. It only increments a counter, and any thread may call it. */
void watchdog_progress(void);

/* Thread-safe and lock-free. */
bool watchdog_has_stuck_thread(void);

#endif
