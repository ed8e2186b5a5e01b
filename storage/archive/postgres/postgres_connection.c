#include "storage/archive/postgres/postgres_connection.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "base/core/buffer.h"
#include "base/core/check.h"
#include "base/net/ca_store.h"
#include "base/os/clock.h"
#include "base/os/log.h"
#include "storage/archive/postgres/postgres_schema.h"
#include "storage/archive/postgres/postgres_settings.h"
#include "storage/archive/postgres/postgres_statement.h"
#include "storage/archive/repository/repository_private.h"

#define TICK_MS          100
#define LEAST_CONNECT_MS 200u
#define CONNECT_MS       10000u
#define MAX_CONNECT_MS   60000u
#define BACKOFF_MS       100u /* The first wait is below that; each may be twice as long, up to: */
#define MAX_BACKOFF      6u   /* so many doublings. */
#define MAX_KEYWORDS     96   /* libpq has some 40. */

/* --- Waiting --- */

static bool is_canceled(const struct postgres_connection *connection)
{
    const struct repository_options *options = connection->options;

    return options->is_canceled != NULL && options->is_canceled(options->data);
}

/* The server is asked to stop what it does for us. */
enum status postgres_connection_go_on(struct postgres_connection *connection, struct error *error)
{
    if (!is_canceled(connection)) {
        return STATUS_OK;
    }
    if (connection->pg != NULL && PQtransactionStatus(connection->pg) == PQTRANS_ACTIVE) {
        PGcancel *request = PQgetCancel(connection->pg);
        char words[256];

        /* Without success the server goes on, for a minute at most. Both accept NULL. */
        (void)PQcancel(request, words, sizeof words);
        PQfreeCancel(request);
    }
    postgres_connection_close(connection);
    connection->remedy = POSTGRES_NONE;
    return error_set(error, STATUS_CANCELED, "the node is shutting down");
}

bool postgres_connection_lacks_right(const struct postgres_connection *connection,
                                     enum status status)
{
    return status == STATUS_PERMISSION && connection->remedy == POSTGRES_NONE;
}

enum status postgres_connection_lose(struct postgres_connection *connection, struct error *error)
{
    enum status status = postgres_error_of_connection(connection->pg, &connection->remedy, error);

    postgres_connection_close(connection);
    return status;
}

/* As postgres_connection_wait(), for at most @limit_ms. */
static enum status wait_for(struct postgres_connection *connection, short events, uint64_t limit_ms,
                            short *happened, struct error *error)
{
    struct pollfd polled = {.fd = PQsocket(connection->pg), .events = events};
    uint64_t end_ms = clock_ms() + limit_ms;
    int n = 0;

    while (n == 0) {
        enum status status = postgres_connection_go_on(connection, error);

        if (status != STATUS_OK) {
            return status;
        }
        n = poll(&polled, 1, TICK_MS);
        n = n < 0 && errno == EINTR ? 0 : n;
        if (n == 0 && clock_ms() >= end_ms) {
            postgres_connection_close(connection);
            connection->remedy = POSTGRES_RETRY;
            return error_set(error, STATUS_TIMEOUT, "the server did not respond in time");
        }
    }
    if (n < 0) {
        enum status status =
            error_set(error, STATUS_IO, "could not wait for the server: %s", strerror(errno));

        postgres_connection_close(connection);
        connection->remedy = POSTGRES_RETRY;
        return status;
    }
    *happened = polled.revents;
    return STATUS_OK;
}

enum status postgres_connection_wait(struct postgres_connection *connection, short events,
                                     short *happened, struct error *error)
{
    uint64_t patience_ms = connection->options->patience_ms;

    return wait_for(connection, events,
                    patience_ms != 0 && patience_ms < connection->answer_ms ? patience_ms
                                                                            : connection->answer_ms,
                    happened, error);
}

/* Wait for a random time, longer after more tries: many nodes must not run a server down that has
 * just come back. */
static enum status back_off(struct postgres_connection *connection, unsigned n_tries,
                            struct error *error)
{
    uint64_t at_most = (uint64_t)BACKOFF_MS << (n_tries < MAX_BACKOFF ? n_tries : MAX_BACKOFF);
    uint64_t patience_ms = connection->options->patience_ms;
    uint32_t random = 0;
    uint64_t end;

    if (patience_ms != 0 && at_most > patience_ms / 4 + 1) {
        at_most = patience_ms / 4 + 1;
    }
    (void)getrandom(&random, sizeof random, 0); /* Without: no wait. */
    end = clock_ms() + random % at_most;
    for (uint64_t now = clock_ms(); now < end; now = clock_ms()) {
        uint64_t left = end - now;
        enum status status = postgres_connection_go_on(connection, error);

        if (status != STATUS_OK) {
            return status;
        }
        (void)poll(NULL, 0, left < TICK_MS ? (int)left : TICK_MS); /* A signal: look again. */
    }
    return STATUS_OK;
}

/* --- Connecting --- */

struct keywords {
    size_t n;
    const char *names[MAX_KEYWORDS];
    const char *values[MAX_KEYWORDS];
};

/* Of two values for a name the later one counts. */
static void add_keyword(struct keywords *keywords, const char *name, const char *value)
{
    if (value != NULL) {
        CHECK(keywords->n + 1 < MAX_KEYWORDS); /* A NULL stays behind them. */
        keywords->names[keywords->n] = name;
        keywords->values[keywords->n++] = value;
    }
}

static bool is_of_target(const char *keyword)
{
    return strcmp(keyword, "host") == 0 || strcmp(keyword, "hostaddr") == 0 ||
           strcmp(keyword, "port") == 0;
}

/* What the server says beside its answers. A warning, as that the collations of the database have
 * changed, may come with each connection. */
static void on_notice(void *data, const PGresult *notice)
{
    struct postgres_connection *connection = data;
    const char *severity = PQresultErrorField(notice, PG_DIAG_SEVERITY_NONLOCALIZED);
    const char *words = PQresultErrorField(notice, PG_DIAG_MESSAGE_PRIMARY);
    char warning[sizeof connection->warning];

    (void)snprintf(warning, sizeof warning, "%s", words == NULL ? "" : words); /* Cut. */
    if (severity == NULL || strcmp(severity, "WARNING") != 0 ||
        strcmp(warning, connection->warning) == 0) {
        log_debug("archive", "message from the PostgreSQL server: %s", warning);
        return;
    }
    memcpy(connection->warning, warning, sizeof warning);
    log_warn("archive", "warning from the PostgreSQL server: {error.message}%s url=%s", warning,
             connection->url->shown);
}

/* The value of a parameter in the URL, or else in its environment variable; NULL if neither. */
static const char *find_parameter(const PQconninfoOption *options, const char *keyword)
{
    for (; options->keyword != NULL; options++) {
        if (strcmp(options->keyword, keyword) == 0) {
            return options->val != NULL ? options->val : getenv(options->envvar);
        }
    }
    return NULL;
}

/* sslrootcert=system selects the host's CA store, and makes verify-full the default. libpq 15 takes
 * it for a file name, and later versions look only where OpenSSL was built to look. A weaker
 * sslmode, and a store that the user has put in SSL_CERT_DIR, are left to libpq. */
static void add_ca_store(struct keywords *keywords, const PQconninfoOption *options)
{
    const char *root = find_parameter(options, "sslrootcert");
    const char *mode = find_parameter(options, "sslmode");

    if (root == NULL || strcmp(root, "system") != 0 ||
        (mode != NULL && strcmp(mode, "verify-full") != 0) ||
        (PQlibVersion() >= 160000 && getenv("SSL_CERT_DIR") != NULL)) {
        return;
    }
    add_keyword(keywords, "sslrootcert", ca_store_for_openssl());
    add_keyword(keywords, "sslmode", "verify-full");
}

/* libpq is told to begin. */
static PGconn *begin(struct postgres_connection *connection, const PQconninfoOption *options,
                     const struct postgres_target *target)
{
    struct keywords keywords = {.n = 0};
    PGconn *pg;

    add_keyword(&keywords, "application_name", "holdfast");
    add_keyword(&keywords, "keepalives_idle", "30");
    add_keyword(&keywords, "keepalives_interval", "10");
    add_keyword(&keywords, "keepalives_count", "3");
    add_keyword(&keywords, "tcp_user_timeout", "30000");
    for (const PQconninfoOption *option = options; option->keyword != NULL; option++) {
        add_keyword(&keywords, option->keyword, is_of_target(option->keyword) ? NULL : option->val);
    }
    add_ca_store(&keywords, options);
    add_keyword(&keywords, "host", target->host);
    add_keyword(&keywords, "hostaddr", target->address);
    add_keyword(&keywords, "port", target->port);
    add_keyword(&keywords, "client_encoding", "UTF8");
    pg = PQconnectStartParams(keywords.names, keywords.values, 0);
    CHECK(pg != NULL);                               /* Out of memory. */
    (void)PQsetErrorVerbosity(pg, PQERRORS_VERBOSE); /* The SQLSTATE is not to be had else. */
    (void)PQsetNoticeReceiver(pg, on_notice, connection);
    return pg;
}

/* libpq heeds connect_timeout only when it waits itself; as there, 0 is no limit of the user's. */
static uint64_t connect_limit_ms(const struct postgres_connection *connection,
                                 const PQconninfoOption *options)
{
    const char *text = find_parameter(options, "connect_timeout");
    uint64_t now_ms = clock_ms();
    unsigned n_left = connection->targets.n - connection->next;
    uint64_t limit_ms;
    uint64_t share_ms;

    limit_ms = text == NULL ? 0 : 1000 * strtoull(text, NULL, 10);
    limit_ms = limit_ms == 0 || limit_ms > MAX_CONNECT_MS ? CONNECT_MS : limit_ms;
    /* All get their turn before whoever waits gives up. */
    share_ms = now_ms < connection->connect_end_ms
                   ? (connection->connect_end_ms - now_ms) / (n_left == 0 ? 1 : n_left)
                   : 0;
    share_ms = share_ms < LEAST_CONNECT_MS ? LEAST_CONNECT_MS : share_ms;
    return limit_ms < share_ms ? limit_ms : share_ms;
}

static enum status finish_connecting(struct postgres_connection *connection, uint64_t limit_ms,
                                     struct error *error)
{
    uint64_t end_ms = clock_ms() + limit_ms;
    PostgresPollingStatusType wanted = PGRES_POLLING_WRITING;

    if (PQstatus(connection->pg) == CONNECTION_BAD) {
        return postgres_connection_lose(connection, error);
    }
    while (wanted != PGRES_POLLING_OK) {
        uint64_t now = clock_ms();
        short happened;
        enum status status =
            wait_for(connection, (short)(wanted == PGRES_POLLING_READING ? POLLIN : POLLOUT),
                     now < end_ms ? end_ms - now : 0, &happened, error);

        if (status != STATUS_OK) {
            return status;
        }
        wanted = PQconnectPoll(connection->pg);
        if (wanted == PGRES_POLLING_FAILED) {
            return postgres_connection_lose(connection, error);
        }
    }
    return PQsetnonblocking(connection->pg, 1) == 0 ? STATUS_OK
                                                    : postgres_connection_lose(connection, error);
}

/* A pooler has to route cancel requests, so it announces a process id of its own at login. It does
 * not reveal its pooling mode. */
static enum status inspect_server(struct postgres_connection *connection, bool *is_read_only,
                                  struct error *error)
{
    static const char sql[] =
        "SELECT pg_backend_pid(), (current_setting('transaction_read_only') = 'on')::integer";
    PGresult *result = NULL;
    enum status status;

    connection->is_pooled = false;
    status = postgres_run(connection, sql, NULL, &result, error);
    if (status == STATUS_OK) {
        connection->is_pooled = postgres_number(result, 0, 0) != PQbackendPID(connection->pg);
        *is_read_only = postgres_number(result, 0, 1) != 0;
    }
    PQclear(result); /* Accepts NULL. */
    return status;
}

static enum status set_session(struct postgres_connection *connection, struct error *error)
{
    struct buffer sql = BUFFER_EMPTY;
    enum status status;

    postgres_settings_write(connection, &sql);
    status = postgres_run_script(connection, (const char *)sql.data, error);
    buffer_close(&sql);
    return status;
}

/* Find the servers, unless some are still to be tried. */
static enum status find_targets(struct postgres_connection *connection,
                                const PQconninfoOption *options, struct error *error)
{
    struct postgres_targets *targets = &connection->targets;
    enum status status;

    if (connection->next < targets->n) {
        return STATUS_OK;
    }
    postgres_targets_close(targets);
    connection->next = 0;
    status = postgres_targets_find(options, connect_limit_ms(connection, options),
                                   connection->connect_end_ms, connection->options, targets, error);
    for (unsigned i = 1; status == STATUS_OK && i < targets->n; i++) {
        if (postgres_target_is_same(&targets->list[i], &connection->last_good)) {
            struct postgres_target first = targets->list[0];

            targets->list[0] = targets->list[i];
            targets->list[i] = first;
        }
    }
    return status;
}

/* The next one of them. STATUS_END: it is read-only, and another one may not be. */
static enum status open_target(struct postgres_connection *connection,
                               const PQconninfoOption *options, struct error *error)
{
    const struct postgres_target *target = &connection->targets.list[connection->next];
    uint64_t limit_ms = connect_limit_ms(connection, options);
    bool is_read_only = false;
    enum status status;

    connection->next++;
    connection->n_tried++;
    if (target->mistake != NULL) {
        connection->remedy = POSTGRES_RETRY;
        return error_set(error, STATUS_IO, "%s", target->mistake);
    }
    connection->pg = begin(connection, options, target);
    status = finish_connecting(connection, limit_ms, error);
    if (status == STATUS_OK) {
        status = inspect_server(connection, &is_read_only, error);
    }
    if (status == STATUS_OK && !connection->is_pooled) {
        status = set_session(connection, error);
    }
    if (status == STATUS_OK && is_read_only && connection->n_tried < connection->targets.n) {
        status = STATUS_END;
    }
    if (status == STATUS_OK) {
        status = postgres_schema_prepare(connection, error);
    }
    if (status != STATUS_OK) {
        postgres_connection_close(connection);
        return status;
    }
    postgres_target_copy(&connection->last_good, target);
    connection->next = connection->targets.n;
    connection->n_tried = 0;
    connection->opened_ms = clock_ms();
    return STATUS_OK;
}

static enum status open_connection(struct postgres_connection *connection, struct error *error)
{
    PQconninfoOption *options = PQconninfoParse(connection->url->libpq, NULL);
    enum status status;

    CHECK(options != NULL); /* It was good in postgres_url_parse(). */
    do {
        status = find_targets(connection, options, error);
        if (status == STATUS_OK) {
            status = open_target(connection, options, error);
        }
    } while (status == STATUS_END);
    PQconninfoFree(options);
    return status;
}

/* --- Attempts --- */

/* Open, and in no transaction: one that failed on the way is ended with its connection. */
static enum status make_ready(struct postgres_connection *connection, struct error *error)
{
    if (connection->pg != NULL && (clock_ms() - connection->opened_ms >= connection->renew_ms ||
                                   PQstatus(connection->pg) != CONNECTION_OK ||
                                   PQpipelineStatus(connection->pg) != PQ_PIPELINE_OFF ||
                                   PQtransactionStatus(connection->pg) != PQTRANS_IDLE)) {
        postgres_connection_close(connection);
    }
    connection->remedy = POSTGRES_NONE;
    if (connection->pg != NULL) {
        return STATUS_OK;
    }
    /* Before anything is sent: a name server may take long. */
    return postgres_connection_go_on(connection, error) == STATUS_OK
               ? open_connection(connection, error)
               : STATUS_CANCELED;
}

/* A server that became read-only may have given its name to another one, which only new connections
 * reach. A new connection goes to one that can be written, if there is any. */
static bool may_go_on(struct postgres_connection *connection, bool was_open)
{
    if (connection->remedy != POSTGRES_OTHER_HOST) {
        return connection->remedy == POSTGRES_RETRY;
    }
    postgres_connection_close(connection);
    postgres_target_close(&connection->last_good);
    return was_open;
}

enum status postgres_connection_attempt(struct postgres_connection *connection,
                                        postgres_attempt_cb attempt, void *data,
                                        struct error *error)
{
    uint64_t patience_ms = connection->options->patience_ms;
    uint64_t begun_ms = clock_ms();
    uint64_t end_ms = UINT64_MAX; /* From the first failure on: an attempt may be long work. */
    uint64_t failing_since_ms = 0;

    connection->connect_end_ms = patience_ms == 0 ? UINT64_MAX : begun_ms + patience_ms;

    for (unsigned n_tries = 0;; n_tries++) {
        bool was_open = connection->pg != NULL;
        enum status status = make_ready(connection, error);

        if (status == STATUS_OK) {
            status = attempt(connection, data, error);
        }
        if (connection->is_pooled && PQtransactionStatus(connection->pg) != PQTRANS_IDLE) {
            postgres_connection_close(connection); /* It would occupy a session of the pool. */
        }
        failing_since_ms = n_tries == 0 ? clock_ms() : failing_since_ms;
        end_ms = patience_ms != 0 ? begun_ms + patience_ms
                 : n_tries == 0   ? failing_since_ms + connection->retry_ms
                                  : end_ms;
        if (status == STATUS_OK || !may_go_on(connection, was_open) || clock_ms() >= end_ms) {
            return status;
        }
        /* A server that is silent has been so for long: a synchronous standby is missing, say. */
        repository_note_retry(connection->options,
                              status == STATUS_TIMEOUT ? begun_ms : failing_since_ms, error);
        status = back_off(connection, n_tries, error);
        if (status != STATUS_OK) {
            return status;
        }
    }
}

/* --- Life --- */

void postgres_connection_init(struct postgres_connection *connection,
                              const struct postgres_url *url,
                              const struct repository_options *options,
                              const struct postgres_schema *schema)
{
    *connection = (struct postgres_connection){.url = url,
                                               .options = options,
                                               .schema = schema,
                                               .retry_ms = POSTGRES_RETRY_MS,
                                               .answer_ms = POSTGRES_ANSWER_MS,
                                               .renew_ms = POSTGRES_RENEW_MS};
}

bool postgres_connection_is_open(const struct postgres_connection *connection)
{
    return connection->pg != NULL;
}

void postgres_connection_close(struct postgres_connection *connection)
{
    PQfinish(connection->pg); /* Accepts NULL. */
    connection->pg = NULL;
}

void postgres_connection_end(struct postgres_connection *connection)
{
    postgres_connection_close(connection);
    postgres_targets_close(&connection->targets);
    postgres_target_close(&connection->last_good);
}
