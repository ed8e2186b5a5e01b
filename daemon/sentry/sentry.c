/* 1. At the start, the reports of earlier exits are read from the exit file and queued. The slot
 *    of this process gets the report of a kill, since a killed process cannot write one.
 * 2. A process that fails replaces that report with its reason.
 * 3. A process that stops on purpose empties its slot. */
#include "daemon/sentry/sentry.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/core/incident.h"
#include "base/os/clock.h"
#include "base/os/files.h"
#include "base/os/log.h"
#include "daemon/sentry/crash.h"
#include "daemon/sentry/redact.h"
#include "daemon/sentry/segments.h"
#include "daemon/sentry/sender.h"

#define NO_REASON                                                                                  \
    "the process exited without recording a reason: it was killed, for example for lack of "       \
    "memory, or the machine lost power"

static struct {
    const char *directory; /* NULL: there is no DSN. */
    uint64_t started_ms;
    char exit_id[REPORT_ID_BYTES + 1];
    struct exit_file file;
    atomic_bool has_file;
    atomic_bool is_stopping;
    atomic_bool is_failing; /* The thread that sets it writes the reason. */
    atomic_bool has_reason;
    struct report reason;
} sentry;

static bool is_on(void)
{
    return sentry.directory != NULL;
}

/* Allowed in a signal handler. False if the write failed. */
static bool write_own_slot(const struct report *report)
{
    return !atomic_load(&sentry.has_file) ||
           exit_file_write(&sentry.file, sentry.file.own_slot, report);
}

/* Allowed in a signal handler. */
static void record_reason(const char *subject, const char *message, const char *backtrace)
{
    if (atomic_exchange(&sentry.is_failing, true)) {
        return;
    }
    report_init(&sentry.reason, true, subject, message, backtrace);
    memcpy(sentry.reason.id, sentry.exit_id, sizeof sentry.exit_id);
    sentry.reason.time_ms = clock_wall_ms();
    (void)write_own_slot(&sentry.reason); /* If it fails, the report of a kill stays. */
    atomic_store(&sentry.has_reason, true);
}

static void on_incident(enum incident_kind kind, const char *subject, const char *message,
                        const char *backtrace)
{
    struct report report;

    if (kind == INCIDENT_FATAL) {
        record_reason(subject, message, backtrace);
        sentry_await_earlier();
    } else if (!atomic_load(&sentry.is_failing)) { /* Or it is the reason, or follows from it. */
        report_init(&report, false, subject, message, backtrace);
        report.time_ms = clock_wall_ms();
        sender_add_error(&report);
    }
}

static enum status open_file(struct error *error)
{
    struct report earlier[EXIT_FILE_SLOTS];
    struct report killed;
    enum status status = exit_file_open(&sentry.file, sentry.directory, earlier, error);

    if (status != STATUS_OK) {
        return status;
    }
    incident_count(INCIDENT_DROPPED, sentry.file.has_evicted);
    for (unsigned i = 0; i < EXIT_FILE_SLOTS; i++) {
        if (earlier[i].count > 0) {
            sender_add_exit(&earlier[i], &sentry.file, i);
        }
    }
    report_init(&killed, true, "exit", NO_REASON, NULL);
    memcpy(killed.id, sentry.exit_id, sizeof sentry.exit_id);
    atomic_store(&sentry.has_file, true);
    if (!write_own_slot(atomic_load(&sentry.has_reason) ? &sentry.reason : &killed)) {
        exit_file_warn();
    }
    sender_sync(&sentry.file);
    return STATUS_OK;
}

static bool directory_has(const char *name)
{
    char *path = files_join(sentry.directory, name);
    bool has = access(path, F_OK) == 0;

    free(path);
    return has;
}

/* A directory that no node has used stays empty: a restore needs that, and its disk may not be
 * mounted. */
static void open_file_if_used(void)
{
    if (!atomic_load(&sentry.has_file) &&
        (directory_has("/raft") || directory_has("/" EXIT_FILE_NAME))) {
        (void)open_file(NULL); /* If the node starts, sentry_use_directory() logs the cause. */
    }
}

void sentry_init(const struct options *options)
{
    static const struct incident_observer observer = {redact_format, on_incident};
    struct dsn dsn;

    if (options->sentry_dsn == NULL) {
        return;
    }
    CHECK(dsn_parse(options->sentry_dsn, &dsn, NULL) == STATUS_OK); /* setting.c has checked it. */
    sentry.directory = options->data_directory;
    sentry.started_ms = clock_ms();
    report_make_id(sentry.exit_id);
    sender_init(&dsn, options->name, options->sentry_environment);
    segments_load();
    incident_observe(&observer);
    crash_catch();
    open_file_if_used();
}

void sentry_start(void)
{
    struct error error;

    if (is_on() && sender_start(&error) != STATUS_OK) {
        log_warn("sentry", "reporting is disabled: %s", error.text);
    }
}

void sentry_use_directory(void)
{
    struct error error;

    if (is_on() && !atomic_load(&sentry.has_file) && open_file(&error) != STATUS_OK) {
        log_warn("sentry", "crashes will not be reported: %s", error.text);
    }
}

void sentry_note_failure(int exit_status, const struct error *error)
{
    char message[sizeof sentry.reason.message];

    /* A node that is stopping exits with status 0, and its error is reported as a log line. */
    if (!is_on() || atomic_load(&sentry.is_stopping)) {
        return;
    }
    (void)snprintf(message, sizeof message, "exit status %d (%s): %s", exit_status,
                   status_text(error->status), error->summary); /* It fits. */
    record_reason("exit", message, NULL);
}

void sentry_note_stop(void)
{
    atomic_store(&sentry.is_stopping, true);
    if (!atomic_load(&sentry.has_file) || atomic_load(&sentry.is_failing)) {
        return;
    }
    if (!write_own_slot(NULL)) {
        exit_file_warn();
    }
    sender_sync(&sentry.file);
}

void sentry_await_earlier(void)
{
    sender_await_exits(sentry.started_ms + SENTRY_WAIT_MS);
}

void sentry_exit(int exit_status)
{
    if (!is_on()) {
        return;
    }
    if (exit_status != EXIT_SUCCESS && atomic_load(&sentry.has_reason)) {
        open_file_if_used();
        sender_add_exit(&sentry.reason, atomic_load(&sentry.has_file) ? &sentry.file : NULL,
                        sentry.file.own_slot);
        sender_await_exits(clock_ms() + SENTRY_WAIT_MS);
    }
    _exit(exit_status);
}
