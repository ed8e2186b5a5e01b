/* Signal handling, and the time limit for shutdown. Main thread only.
 *
 * SIGTERM and SIGINT stop the process. SIGHUP, SIGUSR1 and SIGUSR2 do not, because they may come
 * from a closed terminal, or from tools that expect a reload of logs or settings. */
#ifndef HOLDFAST_DAEMON_SIGNALS_H
#define HOLDFAST_DAEMON_SIGNALS_H

#include <limits.h>
#include <pthread.h>
#include <stdbool.h>

#include "base/core/error.h"

/* Block the handled signals, so that only the functions below receive them. This replaces the
 * signal mask inherited from the parent. Call it before other threads start. */
void signals_block(void);

/* A thread that handles SIGTERM and SIGINT during startup, when the main thread can block on
 * DNS. On either signal, the process exits immediately with status 0. It does not drain clients,
 * because this thread runs only until just after the API port has opened. */
struct signals_guard {
    /* Private. */
    pthread_t thread;
};
MUST_USE enum status signals_guard_start(struct signals_guard *guard, struct error *error);
void signals_guard_stop(struct signals_guard *guard);

#define SIGNALS_FOREVER UINT_MAX
#define SIGNALS_TIMEOUT (-1)

/* Wait until the process should stop. Returns the stop signal, SIGNALS_TIMEOUT after @limit_s,
 * or 0 once @is_over returns true. To have @is_over checked, send SIGUSR1 to the main thread. */
int signals_wait(unsigned limit_s, bool (*is_over)(void *data), void *data);

/* A last resort in case a component hangs during shutdown: exit with status 0 after @limit_ms,
 * unless an earlier deadline is already set. This also works as process 1 of a container, which a
 * signal's default action does not terminate. */
void signals_limit_end(unsigned limit_ms);

#endif
