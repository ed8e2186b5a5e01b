/* Finds threads that are stuck in an endless loop: they have used WATCHDOG_LIMIT_S of processor
 * time without making progress. Waiting uses none, so a slow disk or a stopped process is never
 * taken for that.
 *
 * There is one watchdog per process. Until it is started, the other calls have no effect. */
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

/* Start its thread, which runs until the process ends. STATUS_IO. */
MUST_USE enum status watchdog_start(int exit_status, struct error *error);

/* Watch the calling thread, until it calls watchdog_leave(), as it must before it ends. @name is
 * borrowed. */
void watchdog_enter(const char *name, enum watchdog_action action);
void watchdog_leave(void);

/* The calling thread has returned to its loop. Also call it between the items of a finite batch
 * whose size clients choose, or many expensive requests could be taken for an endless loop. It only
 * increments a counter. Any thread. */
void watchdog_progress(void);

/* Any thread; takes no lock. */
bool watchdog_has_stuck_thread(void);

#endif
