/* Reports this process's errors and abnormal exits to a Sentry server (--sentry-dsn).
 *
 * It observes incidents (base/core/incident.h). The first reason for an exit is the one that is
 * reported. Without a DSN, none of these functions has an effect. The main thread calls them,
 * unless they say otherwise. */
#ifndef HOLDFAST_DAEMON_SENTRY_H
#define HOLDFAST_DAEMON_SENTRY_H

#include "base/core/error.h"
#include "daemon/settings/options.h"

/* The longest time that a failing process waits for the server. */
#define SENTRY_WAIT_MS 2000u

/* Begin to collect reports, before other threads start. @options is borrowed until the process
 * ends. */
void sentry_init(const struct options *options);

/* Start the thread that sends them. */
void sentry_start(void);

/* The node has opened its data directory. Exits are recorded there from now on, if that was not
 * possible before. */
void sentry_use_directory(void);

/* The process will exit with @exit_status because of @error. Call it before @error is logged. Any
 * thread. */
void sentry_note_failure(int exit_status, const struct error *error);

/* The process stops or restarts on purpose. A crash is still recorded. Any thread. */
void sentry_note_stop(void);

/* Before a running node exits. If it fails soon after every start, it would never report why, so
 * this waits for the reports of earlier exits, until SENTRY_WAIT_MS after the start. */
void sentry_await_earlier(void);

/* Exit with @exit_status, without the handlers of exit(), which would release libraries that the
 * thread may be using. If the start has failed, first try to send the reason. */
void sentry_exit(int exit_status);

#endif
