/* The thread that sends reports to a Sentry server.
 *
 * There is one per process, and it runs until the process ends. Any thread may call these
 * functions. They allocate nothing, and only sender_await_exits() waits for the server. */
#ifndef HOLDFAST_DAEMON_SENTRY_SENDER_H
#define HOLDFAST_DAEMON_SENTRY_SENDER_H

#include "daemon/sentry/exit_file.h"
#include "daemon/sentry/report.h"
#include "daemon/settings/dsn.h"

/* Call it first. @dsn is copied; the strings are borrowed until the process ends. */
void sender_init(const struct dsn *dsn, const char *node, const char *environment);

/* Until then, reports only wait. STATUS_IO. */
MUST_USE enum status sender_start(struct error *error);

/* Queue a copy of an error's report (backlog.h), or count it as dropped. */
void sender_add_error(const struct report *report);

/* Queue a copy of an exit's report, at most EXIT_FILE_SLOTS + 1 times. After the server has
 * accepted it, @slot of @file is emptied. @file is borrowed, and may be NULL. */
void sender_add_exit(const struct report *report, const struct exit_file *file, unsigned slot);

/* Let the thread make @file durable, so that the caller does not wait for the disk. */
void sender_sync(const struct exit_file *file);

/* Wait until the reports of exits are sent, an attempt has failed, or clock_ms() is @until_ms.
 * Allowed in a signal handler. */
void sender_await_exits(uint64_t until_ms);

#endif
