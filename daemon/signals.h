/* How the process hears of signals, and that it ends in time.
 *
 * SIGTERM and SIGINT end it. SIGHUP, SIGUSR1 and SIGUSR2, which are sent by closed terminals, and
 * to have logs or settings read anew, change nothing. The main thread alone. */
#ifndef HOLDFAST_DAEMON_SIGNALS_H
#define HOLDFAST_DAEMON_SIGNALS_H

#include <limits.h>
#include <pthread.h>
#include <stdbool.h>

#include "base/core/error.h"

/* Before other threads start: from now on, signals wait for the next functions, and what the parent
 * blocked does not matter. */
void signals_block(void);

/* While the parts are opened, which may wait for a name server as long as that likes, a thread
 * waits for signals, and ends the process with success: nobody was served yet. */
struct signals_guard {
    /* Private. */
    pthread_t thread;
};
MUST_USE enum status signals_guard_start(struct signals_guard *guard, struct error *error);
void signals_guard_stop(struct signals_guard *guard);

#define SIGNALS_FOREVER UINT_MAX
#define SIGNALS_TIMEOUT (-1)

/* Wait until the process is to end: gives the signal, SIGNALS_TIMEOUT after @limit_s, or 0 once
 * @is_over, which is looked at after each SIGUSR1 that the process sends to its main thread. */
int signals_wait(unsigned limit_s, bool (*is_over)(void *data), void *data);

/* The last resort, should a part not end as it promises: end the process with success after
 * @limit_ms, or at an earlier limit that was set before; also as process 1 of a container, which no
 * signal ends by itself. */
void signals_limit_end(unsigned limit_ms);

#endif
