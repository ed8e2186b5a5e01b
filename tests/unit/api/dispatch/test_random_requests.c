/* No sequence of requests stops a node: execution never fails, only a quota or a namespace's mode
 * causes a 5xx, maintenance ends, the counters stay exact, and deleting the namespaces leaves none
 * of their records.
 *
 * HOLDFAST_TEST_ROUNDS multiplies the 20 runs, and HOLDFAST_TEST_SEED says which is the first.
 * With HOLDFAST_TEST_TRACE, each step is printed. */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "api/server/routes.h"
#include "base/core/memory.h"
#include "base/os/log.h"
#include "raft/protocols/due_schedules.h"
#include "storage/schema/keys.h"
#include "storage/tasks/task_view.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/api/random_requests.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/storage/export_text.h"
#include "tests/lib/storage/task_fixture.h"
#include "tests/lib/storage/walked_counters.h"

#define STEPS      2400
#define ROUNDS     20
#define MAX_ROUTES 128
#define DAY_MS     (24ull * 3600 * 1000)

struct run {
    struct api_fixture *f;
    struct state_fixture *state;
    struct random_requests requests;
    unsigned *n_accepted; /* For each kind of request. */
    bool was_sent[MAX_ROUTES][METHOD_OPTIONS];
    bool was_accepted[MAX_ROUTES][METHOD_OPTIONS];
    bool is_traced;
    uint64_t lease; /* The one that is chosen to end. */
    unsigned n_leases;
};

static uint64_t below(struct run *run, uint64_t n)
{
    return random_requests_below(&run->requests, n);
}

static void trace(const struct run *run, const char *what, uint64_t number)
{
    if (run->is_traced) {
        (void)fprintf(stderr, "%s %" PRIu64 "\n", what, number);
    }
}

/* The fake node has no archive, and does not rank agents. */
static bool is_unavailable(const char *path)
{
    return strstr(path, "/v1/archives") == path || strstr(path, "/v1/agents") == path;
}

static void send_last_request(struct run *run)
{
    const struct random_requests *r = &run->requests;
    const struct reply *reply;
    const char *method = (const char *)r->method.data;
    const char *target = (const char *)r->target.data;
    const char *body = (const char *)r->body.data;

    if (run->is_traced) {
        (void)fprintf(stderr, "%s %s %s\n%s", method, target, body, (const char *)r->headers.data);
    }
    reply = api_call(run->f, method, target, (const char *)r->headers.data,
                     body[0] == '\0' ? NULL : body);
    if (run->is_traced) {
        (void)fprintf(stderr, "  %u %s\n", reply->status, reply_body(reply));
    }
    if (reply->status >= 500 && !(reply->status == 503 && is_unavailable(target)) &&
        strstr(reply_body(reply), "/problems/quota-exceeded") == NULL &&
        strstr(reply_body(reply), "/problems/importing") == NULL &&
        strstr(reply_body(reply), "/problems/read-only") == NULL) {
        fail_msg("%s %s %s: %s", method, target, body, reply_body(reply));
    }
    run->n_accepted[r->kind] += reply->status < 300 ? 1 : 0;
    assert_in_range(reply->request.route_number, 0, MAX_ROUTES - 1);
    run->was_sent[reply->request.route_number][reply->request.method] = true;
    run->was_accepted[reply->request.route_number][reply->request.method] |= reply->status < 400;
}

static void send_request(struct run *run)
{
    char *cursor;

    random_requests_next(&run->requests, state_view(run->state));
    state_view_end(run->state);
    do {
        send_last_request(run);
    } while (below(run, 12) == 0); /* As a client that lost the answer. */
    cursor = api_next_cursor(run->f);
    if (cursor != NULL && strcmp((const char *)run->requests.method.data, "GET") == 0) {
        run->requests.target.size--;
        buffer_append_format(&run->requests.target, "&cursor=%s", cursor);
        buffer_append_byte(&run->requests.target, 0);
        send_last_request(run);
    }
    free(cursor);
}

/* --- What the leader and the node do --- */

static void pass_time(struct run *run)
{
    static const uint64_t steps_ms[] = {1, 1000, 1000, 5000, 5000, 60000, 3600000, 8 * DAY_MS};
    uint64_t ms = steps_ms[below(run, sizeof steps_ms / sizeof *steps_ms)];

    ms = below(run, 200) == 0 ? LIMIT_TTL_MS : ms;
    trace(run, "pass", ms);
    run->state->now_ms += ms;
}

/* One step, which mostly leaves work for the next. */
static void maintain_once(struct run *run)
{
    const struct operation operation = {.kind = OPERATION_MAINTAIN,
                                        .maintain = {.max_records = 1 + (uint32_t)below(run, 12)}};

    trace(run, "maintain", operation.maintain.max_records);
    fake_node_operate(run->f->node, &operation);
}

static void on_lease(void *data, uint64_t epoch, uint64_t ttl_ms)
{
    struct run *run = data;

    (void)ttl_ms;
    run->lease = below(run, ++run->n_leases) == 0 ? epoch : run->lease;
}

/* Sometimes it is the one before again, as the leader's command can be late. */
static void end_lease(struct run *run)
{
    const struct operation operation = {
        .kind = OPERATION_LEASES_END, .leases = {.n_epochs = 1, .epochs = &run->lease, .term = 1}};

    run->n_leases = 1;
    assert_int_equal(view_leases(state_view(run->state), on_lease, run), STATUS_OK);
    state_view_end(run->state);
    if (run->lease != 0) {
        trace(run, "end lease", run->lease);
        fake_node_operate(run->f->node, &operation);
    }
}

/* Requests can arrive between the leader's look at the schedules and its command. */
static void run_schedules(struct run *run)
{
    struct schedule_run runs[LIMIT_SCHEDULE_RUNS] = {0};
    struct buffer ids[LIMIT_SCHEDULE_RUNS] = {0}; /* Those in runs borrow from the view. */
    struct operation operation = {.kind = OPERATION_SCHEDULES_RUN, .runs = {.runs = runs}};
    char missing_zone[MEMBER_TIME_ZONE_BYTES + 1];
    enum status status = due_schedules_find(state_view(run->state), run->state->now_ms,
                                            &operation.runs, missing_zone);

    assert_int_equal(status, STATUS_OK);
    for (uint32_t i = 0; i < operation.runs.n_runs; i++) {
        buffer_append_slice(&ids[i], runs[i].id);
        runs[i].id = buffer_slice(&ids[i]);
    }
    state_view_end(run->state);
    while (below(run, 2) == 0) {
        send_request(run);
    }
    if (operation.runs.n_runs > 0) {
        trace(run, "run schedules", operation.runs.n_runs);
        fake_node_operate(run->f->node, &operation);
    }
    for (uint32_t i = 0; i < operation.runs.n_runs; i++) {
        buffer_close(&ids[i]);
    }
}

static void reopen(struct run *run)
{
    view_close(&run->f->thread.view);
    if (below(run, 3) == 0) {
        trace(run, "restore at", run->state->index);
        fake_node_restore(run->f->node);
    }
    trace(run, "reopen at", run->state->index);
    fake_node_reopen(run->f->node);
    run->f->thread.store = run->state->store;
}

/* --- Checks --- */

static void check_counters(struct run *run)
{
    char difference[700];
    bool are_exact = counters_are_exact(state_view(run->state)->txn, difference, sizeof difference);

    state_view_end(run->state);
    if (!are_exact) {
        fail_msg("%s", difference);
    }
}

static void maintain_all(struct run *run)
{
    trace(run, "maintain all at", run->state->index);
    (void)state_maintain(run->state, below(run, 2) == 0 ? 3 : LIMIT_MAINTENANCE_RECORDS);
    tasks_check_all_records(state_view(run->state)->txn);
    state_view_end(run->state);
}

/* Delete what was created, and wait until all that is kept for a time has expired. */
static void empty(struct run *run)
{
    static const char *const targets[] = {"/v1/namespaces/main", "/v1/namespaces/other",
                                          "/v1/tokens/t", "/v1/issuers/i"};

    for (size_t i = 0; i < sizeof targets / sizeof *targets; i++) {
        unsigned status = api_call(run->f, "DELETE", targets[i], "", NULL)->status;

        assert_true(status < 300 || status == 404);
    }
    for (unsigned i = 0; i < 3; i++) {
        run->state->now_ms += 2 * LIMIT_TTL_MS;
        maintain_all(run);
    }
}

static void count_records(struct run *run, uint64_t counts[UINT8_MAX])
{
    for (uint8_t kind = 1; kind < UINT8_MAX; kind++) {
        counts[kind] = state_count(run->state, kind);
    }
}

/* --- Runs --- */

static void step(struct run *run)
{
    uint64_t choice = below(run, 1000);

    if (choice < 860) {
        send_request(run);
    } else if (choice < 900) {
        pass_time(run);
    } else if (choice < 940) {
        maintain_once(run);
    } else if (choice < 958) {
        maintain_all(run);
    } else if (choice < 978) {
        end_lease(run);
    } else if (choice < 997) {
        run_schedules(run);
    } else if (choice < 999) {
        state_flush(run->state);
    } else {
        reopen(run);
    }
    if (below(run, 10) == 0) {
        check_counters(run);
    }
}

/* Whatever a namespace can hold is exported as lines that parse. */
static void check_export(struct run *run)
{
    struct buffer text = BUFFER_EMPTY;

    export_text_make(run->state, (struct export_options){.name = slice_of_string("default")},
                     &text);
    buffer_close(&text);
}

static void run_seed(struct run *run, uint64_t seed)
{
    uint64_t before[UINT8_MAX];
    uint64_t after[UINT8_MAX];
    void *fixture;

    assert_int_equal(api_setup(&fixture), 0);
    run->f = fixture;
    run->state = run->f->node->state;
    strcpy(run->f->node->status.cluster_id, "01234567-89ab-cdef-0123-456789abcdef");
    run->lease = 0;
    random_requests_seed(&run->requests, seed);
    fake_node_restore(run->f->node); /* It leaves a record, which is counted next. */
    empty(run);
    count_records(run, before);
    for (unsigned i = 0; i < STEPS; i++) {
        step(run);
        if (i % (STEPS / 10) == 0) {
            check_export(run);
        }
    }
    (void)api_expect(run->f, "GET", "/v1/snapshot", "", NULL, 200, "HOLDFAST");
    empty(run);
    count_records(run, after);
    for (unsigned kind = 1; kind < UINT8_MAX; kind++) {
        /* The one record that counts the issuers stays. */
        if (after[kind] != before[kind] && kind != KEY_ISSUERS) {
            fail_msg("%" PRIu64 " records of kind %u are left", after[kind], kind);
        }
    }
    assert_int_equal(run->state->damages, 0);
    assert_int_equal(api_teardown(&fixture), 0);
}

static uint64_t number_of(const char *variable, uint64_t otherwise)
{
    const char *text = getenv(variable);

    return text == NULL ? otherwise : strtoull(text, NULL, 10);
}

/* A new route needs a row in kinds[] of random_requests.c. */
static void check_routes(const struct run *run)
{
    unsigned n_missing = 0;

    for (unsigned i = 0; routes[i].pattern != NULL; i++) {
        bool is_refused = is_unavailable(routes[i].pattern);

        assert_true(i < MAX_ROUTES);
        if (strcmp(routes[i].pattern, "/metrics") == 0) {
            continue; /* It reads the threads of a real server. */
        }
        for (enum method method = METHOD_GET; method < METHOD_OPTIONS; method++) {
            if (method != METHOD_HEAD && route_handler(&routes[i], method).call != NULL &&
                !(is_refused ? run->was_sent : run->was_accepted)[i][method]) {
                print_error("no random request succeeds for %s %s\n", method_name(method),
                            routes[i].pattern);
                n_missing++;
            }
        }
    }
    assert_int_equal(n_missing, 0);
}

static void no_sequence_of_requests_stops_a_node(void **state)
{
    uint64_t from = number_of("HOLDFAST_TEST_SEED", 1);
    uint64_t rounds = test_rounds(ROUNDS, ROUNDS);
    struct run run = {
        .n_accepted = memory_new_zeroed(random_requests_kinds(), sizeof *run.n_accepted),
        .is_traced = getenv("HOLDFAST_TEST_TRACE") != NULL,
    };

    (void)state;
    for (uint64_t seed = from; seed < from + rounds; seed++) {
        print_message("seed %" PRIu64 "\n", seed);
        run_seed(&run, seed);
    }
    check_routes(&run);
    /* A pattern that the API always refuses would test nothing. */
    for (unsigned kind = 0; rounds >= ROUNDS && kind < random_requests_kinds(); kind++) {
        if (run.n_accepted[kind] == 0) {
            fail_msg("no request for %s was accepted", random_requests_target(kind));
        }
    }
    random_requests_close(&run.requests);
    free(run.n_accepted);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_sequence_of_requests_stops_a_node),
    };

    log_configure(LOG_WARN, LOG_FORMAT_AUTO); /* Not a line for each snapshot. */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
