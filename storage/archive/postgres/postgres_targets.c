#include "storage/archive/postgres/postgres_targets.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/net/lookup.h"
#include "base/os/clock.h"
#include "storage/archive/postgres/postgres_url.h"

#define TICK_MS 100u

static char *copy_or_null(const char *text)
{
    return text == NULL ? NULL : memory_copy_string(text);
}

static bool is_same_text(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

bool postgres_target_is_same(const struct postgres_target *a, const struct postgres_target *b)
{
    return is_same_text(a->host, b->host) && is_same_text(a->address, b->address) &&
           is_same_text(a->port, b->port);
}

void postgres_target_copy(struct postgres_target *target, const struct postgres_target *from)
{
    struct postgres_target copy = {.host = copy_or_null(from->host),
                                   .address = copy_or_null(from->address),
                                   .port = copy_or_null(from->port),
                                   .mistake = copy_or_null(from->mistake)};

    postgres_target_close(target);
    *target = copy;
}

void postgres_target_close(struct postgres_target *target)
{
    free(target->host);
    free(target->address);
    free(target->port);
    free(target->mistake);
    *target = (struct postgres_target){.host = NULL};
}

void postgres_targets_close(struct postgres_targets *targets)
{
    for (unsigned i = 0; i < targets->n; i++) {
        postgres_target_close(&targets->list[i]);
    }
    free(targets->list);
    *targets = (struct postgres_targets){.list = NULL};
}

static void add(struct postgres_targets *targets, const struct postgres_target *target)
{
    targets->list = memory_resize(targets->list, (targets->n + 1) * sizeof *targets->list);
    targets->list[targets->n] = (struct postgres_target){.host = NULL};
    postgres_target_copy(&targets->list[targets->n++], target);
}

/* --- Resolving host names --- */

/* One DNS lookup, which runs on its own event loop. */
struct search {
    uv_loop_t loop;
    uv_timer_t timer;
    const struct repository_options *repository;
    uint64_t end_ms;
    struct lookup *lookup; /* NULL once the lookup has completed. */
    struct sockaddr_storage found[LOOKUP_MAX_SOCKETS];
    unsigned n;
    struct error error; /* Why no address was found. */
    bool is_canceled;
};

static void end_timer(struct search *search)
{
    uv_close((uv_handle_t *)&search->timer, NULL);
}

static void on_found(void *data, const struct sockaddr_storage *sockets, unsigned n,
                     const struct error *error)
{
    struct search *search = data;

    search->error = *error;
    memcpy(search->found, sockets, n * sizeof *sockets);
    search->n = n;
    search->lookup = NULL;
    end_timer(search);
}

static void on_tick(uv_timer_t *timer)
{
    struct search *search = timer->data;
    const struct repository_options *repository = search->repository;

    search->is_canceled =
        repository->is_canceled != NULL && repository->is_canceled(repository->data);
    if (search->is_canceled || clock_ms() >= search->end_ms) {
        lookup_cancel(search->lookup);
        end_timer(search);
    }
}

static void look_up(struct search *search, const char *host)
{
    struct address address = {.port = 0};

    if (strlen(host) >= sizeof address.host || uv_loop_init(&search->loop) != 0) {
        (void)error_set(&search->error, STATUS_INVALID, "could not look up host \"%s\"", host);
        return;
    }
    (void)error_set(&search->error, STATUS_TIMEOUT,
                    "could not look up host \"%s\": no name server responded in time", host);
    strcpy(address.host, host);
    if (lookup_start(&search->loop, &address, search, on_found, &search->lookup, &search->error) ==
        STATUS_OK) {
        CHECK(uv_timer_init(&search->loop, &search->timer) == 0);
        search->timer.data = search;
        CHECK(uv_timer_start(&search->timer, on_tick, TICK_MS, TICK_MS) == 0);
    }
    CHECK(uv_run(&search->loop, UV_RUN_DEFAULT) == 0);
    CHECK(uv_loop_close(&search->loop) == 0);
}

/* Resolve the host name of @named, and add one entry per address to @targets. If the lookup fails,
 * add one entry that holds the error. */
static enum status add_addresses(struct postgres_targets *targets,
                                 const struct postgres_target *named, uint64_t limit_ms,
                                 const struct repository_options *repository, struct error *error)
{
    struct search search = {.repository = repository, .end_ms = clock_ms() + limit_ms};
    struct postgres_target target = *named;
    char address[NI_MAXHOST];

    look_up(&search, named->host);
    if (search.is_canceled) {
        return error_set(error, STATUS_CANCELED, "the node is shutting down");
    }
    for (unsigned i = 0; i < search.n; i++) {
        if (getnameinfo((const struct sockaddr *)&search.found[i], sizeof search.found[i], address,
                        sizeof address, NULL, 0, NI_NUMERICHOST) == 0) {
            target.address = address;
            add(targets, &target);
        }
    }
    if (search.n == 0) {
        target.mistake = search.error.text;
        add(targets, &target);
    }
    return STATUS_OK;
}

/* --- The URL's host list --- */

/* Return a connection parameter from the URL or, unless @has_service, from its environment
 * variable. Returns NULL if it is unset or empty. */
static const char *value_of(const PQconninfoOption *options, const char *keyword, bool has_service)
{
    const char *value;

    /* The loop ends, because all callers pass keywords that libpq defines. */
    while (strcmp(options->keyword, keyword) != 0) {
        options++;
    }
    value = options->val;
    if (value == NULL && options->envvar != NULL && !has_service) {
        value = getenv(options->envvar);
    }
    return value == NULL || value[0] == '\0' ? NULL : value;
}

/* Return a copy of element @n of a comma-separated @list, or NULL if it is empty. If @is_port and
 * the list has one element, return that for any @n, because a single port applies to all hosts. */
static char *nth(const char *list, unsigned n, bool is_port)
{
    char *element =
        list == NULL ? NULL : postgres_url_nth(list, is_port && strchr(list, ',') == NULL ? 0 : n);

    if (element != NULL && element[0] == '\0') {
        free(element);
        element = NULL;
    }
    return element;
}

static unsigned count(const char *list)
{
    unsigned n = 1;

    for (; list != NULL && *list != '\0'; list++) {
        n += *list == ',';
    }
    return n;
}

static bool is_name(const char *host)
{
    struct in6_addr address;

    /* A host that begins with '/' or '@' is a Unix socket. */
    return host != NULL && host[0] != '/' && host[0] != '@' &&
           inet_pton(AF_INET, host, &address) != 1 && inet_pton(AF_INET6, host, &address) != 1;
}

/* Return the timeout of one lookup, so that all @n_left remaining names get time before @end_ms. */
static uint64_t share_of(uint64_t limit_ms, uint64_t end_ms, unsigned n_left)
{
    uint64_t now_ms = clock_ms();
    uint64_t share_ms = now_ms < end_ms ? (end_ms - now_ms) / n_left : 0;

    return limit_ms < share_ms ? limit_ms : share_ms;
}

enum status postgres_targets_find(const PQconninfoOption *options, uint64_t limit_ms,
                                  uint64_t end_ms, const struct repository_options *repository,
                                  struct postgres_targets *targets, struct error *error)
{
    /* If a libpq service is named, ignore the environment: the service file takes precedence. */
    bool has_service = value_of(options, "service", false) != NULL;
    const char *hosts = value_of(options, "host", has_service);
    const char *addresses = value_of(options, "hostaddr", has_service);
    const char *ports = value_of(options, "port", has_service);
    unsigned n = count(addresses == NULL ? hosts : addresses);
    enum status status = STATUS_OK;

    *targets = (struct postgres_targets){.list = NULL};
    for (unsigned i = 0; i < n && status == STATUS_OK; i++) {
        struct postgres_target target = {.host = nth(hosts, i, false),
                                         .address = nth(addresses, i, false),
                                         .port = nth(ports, i, true)};

        if (target.address == NULL && is_name(target.host)) {
            status = add_addresses(targets, &target, share_of(limit_ms, end_ms, n - i), repository,
                                   error);
        } else {
            add(targets, &target);
        }
        postgres_target_close(&target);
    }
    if (status != STATUS_OK) {
        postgres_targets_close(targets);
    }
    return status;
}
