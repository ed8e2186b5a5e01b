/* The thread sends one report at a time: first those of exits, then the errors.
 *
 * What can go wrong:
 * - No answer, 408, 429 or 5xx: the same report is sent again after a pause that grows.
 * - Any other status: the server will never accept this report, so it is dropped.
 * - A rate limit: nothing is sent until it ends. Errors are dropped meanwhile, as Sentry asks of
 *   its clients; the reports of exits wait. */
#include "daemon/sentry/sender.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/core/backoff.h"
#include "base/core/check.h"
#include "base/core/incident.h"
#include "base/net/exchange.h"
#include "base/os/clock.h"
#include "base/os/job_warning.h"
#include "base/os/log.h"
#include "base/os/thread.h"
#include "daemon/sentry/backlog.h"
#include "daemon/sentry/rate_limit.h"

#define CONNECT_MS       10000u
#define REQUEST_MS       30000u
#define FIRST_RETRY_MS   1000u
#define LONGEST_RETRY_MS 60000u
#define POLL_MS          5
#define MAX_ANSWER_BYTES 4096u
#define MAX_EXITS        (EXIT_FILE_SLOTS + 1)

#define REQUEST_TIMEOUT   408u
#define TOO_MANY_REQUESTS 429u

/* A report, and where it is stored. */
struct item {
    struct report report;
    const struct exit_file *file; /* NULL: nowhere. */
    unsigned slot;
};

static struct {
    struct dsn dsn;
    const char *node;
    const char *environment;

    atomic_uint n_unsent_exits;
    atomic_bool is_sending; /* The thread runs, and neither a failure nor a limit holds it back. */

    /* The mutex is held only to copy, so the watchdog may take it too. */
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    struct backlog errors;
    struct item exits[MAX_EXITS];
    unsigned n_exits;
    unsigned n_taken_exits;
    const struct exit_file *unsynced;

    /* Of the thread alone. */
    struct item current; /* Its count is 0 if there is none. */
    unsigned n_failures;
    uint64_t retry_ms;
    uint64_t limit_end_ms;
    struct log_reminder reminder;
} sender = {.mutex = PTHREAD_MUTEX_INITIALIZER};

void sender_init(const struct dsn *dsn, const char *node, const char *environment)
{
    sender.dsn = *dsn;
    sender.node = node;
    sender.environment = environment;
    clock_condition_init(&sender.changed);
}

/* --- Other threads --- */

static void lock(void)
{
    CHECK(pthread_mutex_lock(&sender.mutex) == 0);
}

static void unlock(void)
{
    CHECK(pthread_cond_signal(&sender.changed) == 0);
    CHECK(pthread_mutex_unlock(&sender.mutex) == 0);
}

void sender_add_error(const struct report *report)
{
    lock();
    if (!backlog_add(&sender.errors, report)) {
        incident_count(INCIDENT_DROPPED, report->count);
    }
    unlock();
}

void sender_add_exit(const struct report *report, const struct exit_file *file, unsigned slot)
{
    lock();
    CHECK(sender.n_exits < MAX_EXITS);
    sender.exits[sender.n_exits++] = (struct item){*report, file, slot};
    atomic_fetch_add(&sender.n_unsent_exits, 1);
    unlock();
}

void sender_sync(const struct exit_file *file)
{
    lock();
    sender.unsynced = file;
    unlock();
}

void sender_await_exits(uint64_t until_ms)
{
    while (atomic_load(&sender.n_unsent_exits) > 0 && atomic_load(&sender.is_sending) &&
           clock_ms() < until_ms) {
        (void)poll(NULL, 0, POLL_MS); /* A pause that is allowed in a signal handler. */
    }
}

/* --- The thread --- */

/* The current report needs no further attempt. */
static void finish(enum incident_outcome outcome)
{
    struct item *item = &sender.current;

    if (item->file != NULL && !exit_file_write(item->file, item->slot, NULL)) {
        exit_file_warn();
    }
    incident_count(outcome, item->report.count);
    item->report.count = 0;
    if (item->report.is_fatal) {
        atomic_fetch_sub(&sender.n_unsent_exits, 1);
    }
}

static enum status post(struct exchange_answer *answer, struct error *error)
{
    const struct exchange_options options = {.connect_ms = CONNECT_MS};
    const struct name_value fields[] = {
        {"Content-Type", "application/x-sentry-envelope"},
        {"User-Agent", "holdfast/" HOLDFAST_VERSION},
        {"X-Sentry-Auth", sender.dsn.auth},
    };
    struct exchange_request request = {
        .method = "POST",
        .url = sender.dsn.url,
        .fields = fields,
        .n_fields = sizeof fields / sizeof fields[0],
        .timeout_ms = REQUEST_MS,
        .max_body = MAX_ANSWER_BYTES,
    };
    struct exchange_client *client = exchange_open(&options); /* Too rare to keep a connection. */
    struct buffer envelope = BUFFER_EMPTY;
    enum status status;

    if (sender.current.report.id[0] == '\0') {
        report_make_id(sender.current.report.id);
    }
    report_write_envelope(&sender.current.report, sender.node, sender.environment, clock_wall_ms(),
                          &envelope);
    request.body = buffer_slice(&envelope);
    status = exchange_run(client, &request, answer, error);
    buffer_close(&envelope);
    exchange_close(client);
    return status;
}

/* @http_status is below 200 if there was no final response. */
static bool is_transient(unsigned http_status)
{
    return http_status < 200 || http_status >= 500 || http_status == REQUEST_TIMEOUT ||
           http_status == TOO_MANY_REQUESTS;
}

static void send_current(void)
{
    struct exchange_answer answer;
    struct error error;
    enum status status = post(&answer, &error);
    uint64_t limit_s = rate_limit_s(&answer, clock_wall_ms() / 1000);
    uint64_t now_ms = clock_ms();
    bool is_accepted = answer.status / 100 == 2;
    bool is_settled = !is_transient(answer.status);

    if (status == STATUS_OK) {
        (void)error_set(&error, STATUS_IO, "the server returned status %u", answer.status);
    }
    if (limit_s > 0) {
        log_warn("sentry", "reports are paused until Sentry's rate limit expires wait_s=%llu",
                 (unsigned long long)limit_s);
        sender.limit_end_ms = now_ms + limit_s * 1000;
    } else if (log_reminder_is_due(&sender.reminder, !is_accepted, now_ms)) {
        log_warn("sentry", "could not send a report to Sentry endpoint=%s: %s", sender.dsn.url,
                 error.text);
    }
    if (is_accepted) {
        job_warning_clear(JOB_WARNING_SENTRY);
    } else if (limit_s == 0) {
        job_warning_set(JOB_WARNING_SENTRY, "node %s cannot send reports to Sentry: %s",
                        sender.node, error.text);
    }
    if (is_settled) {
        sender.n_failures = 0;
        finish(is_accepted ? INCIDENT_SENT : INCIDENT_DROPPED);
    } else {
        sender.retry_ms =
            now_ms + backoff_ms(FIRST_RETRY_MS, LONGEST_RETRY_MS, ++sender.n_failures, clock_ns());
    }
    atomic_store(&sender.is_sending, is_settled && limit_s == 0);
    exchange_answer_close(&answer);
}

/* With the mutex held. Returns when the next error is due. */
static uint64_t drop_errors(uint64_t now_ms)
{
    struct report dropped;
    uint64_t due_ms;

    if (sender.current.report.count > 0 && !sender.current.report.is_fatal) {
        finish(INCIDENT_DROPPED);
    }
    while (backlog_take(&sender.errors, now_ms, &dropped, &due_ms)) {
        incident_count(INCIDENT_DROPPED, dropped.count);
    }
    return due_ms;
}

/* With the mutex held. True if the current report is to be sent now; otherwise @due_ms says when to
 * look again. */
static bool choose(uint64_t now_ms, uint64_t *due_ms)
{
    if (now_ms < sender.limit_end_ms) {
        *due_ms = drop_errors(now_ms);
        *due_ms = *due_ms < sender.limit_end_ms ? *due_ms : sender.limit_end_ms;
        return false;
    }
    if (now_ms < sender.retry_ms) {
        *due_ms = sender.retry_ms;
        return false;
    }
    if (sender.current.report.count > 0) {
        return true;
    }
    if (sender.n_taken_exits < sender.n_exits) {
        sender.current = sender.exits[sender.n_taken_exits++];
        return true;
    }
    sender.current.file = NULL;
    return backlog_take(&sender.errors, now_ms, &sender.current.report, due_ms);
}

static void *run(void *data)
{
    thread_set_name("sentry");
    for (;;) {
        const struct exit_file *unsynced;
        uint64_t due_ms;

        lock();
        while (sender.unsynced == NULL && !choose(clock_ms(), &due_ms)) {
            (void)clock_condition_wait(&sender.changed, &sender.mutex,
                                       due_ms == UINT64_MAX ? UINT64_MAX : due_ms * 1000000);
        }
        unsynced = sender.unsynced;
        sender.unsynced = NULL;
        unlock();
        if (unsynced == NULL) {
            send_current();
        } else if (!exit_file_sync(unsynced)) {
            exit_file_warn();
        }
    }
    return data;
}

enum status sender_start(struct error *error)
{
    pthread_t thread;
    enum status status;

    atomic_store(&sender.is_sending, true);
    status = thread_start(&thread, "sentry", run, NULL, error);
    if (status != STATUS_OK) {
        atomic_store(&sender.is_sending, false);
        return status;
    }
    CHECK(pthread_detach(thread) == 0);
    return STATUS_OK;
}
