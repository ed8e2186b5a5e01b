/* A quota of writes per second holds over the cluster, though each node decides by itself. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "storage/machine/rates.h"
#include "storage/schema/command.h"

#define NODES    3u
#define PER_S    200u
#define START_MS 5000000000ull    /* The monotonic clock. */
#define AHEAD_MS 1700000000000ull /* The cluster's time is ahead of it. */
#define DELAY_MS 4u               /* From a node to the execution everywhere. */
#define PENDING  1024u

struct fixture {
    struct rates *nodes[NODES];
    uint64_t now_ms;
    /* Writes that were let in, in order. */
    struct {
        struct rates_ticket ticket;
        unsigned node;
        uint64_t due_ms;
    } pending[PENDING];
    size_t first;
    size_t end;
    unsigned let_in;
    unsigned refused;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    for (unsigned i = 0; i < NODES; i++) {
        f->nodes[i] = rates_new();
    }
    f->now_ms = START_MS;
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < NODES; i++) {
        rates_free(f->nodes[i]);
    }
    free(f);
    return 0;
}

static struct command put_to(const char *ns, struct operation *operation)
{
    *operation = (struct operation){.kind = OPERATION_ITEM_PUT};
    return (struct command){.ns = slice_of_string(ns), .n_operations = 1, .operations = operation};
}

/* Executed by one node, in a namespace that may have @per_s. */
static void execute_on(struct fixture *f, unsigned node, const char *ns, uint64_t per_s,
                       uint64_t entry_ms)
{
    struct operation operation;
    struct command command = put_to(ns, &operation);

    rates_on_command(f->nodes[node], &command, per_s, f->now_ms, entry_ms);
}

/* What is under way is executed by all, and then answered. */
static void turn(struct fixture *f)
{
    f->now_ms++;
    while (f->first < f->end && f->pending[f->first % PENDING].due_ms <= f->now_ms) {
        size_t i = f->first++ % PENDING;

        for (unsigned node = 0; node < NODES; node++) {
            execute_on(f, node, "busy", PER_S, f->now_ms + AHEAD_MS);
        }
        rates_settle(f->nodes[f->pending[i].node], &f->pending[i].ticket);
    }
}

static bool try_write(struct fixture *f, unsigned node, const char *ns)
{
    struct rates_ticket ticket;
    uint64_t wait_ms = rates_admit(f->nodes[node], slice_of_string(ns), 1, f->now_ms, &ticket);
    size_t i = f->end % PENDING;

    if (wait_ms > 0) {
        f->refused++;
        return false;
    }
    assert_true(f->end - f->first < PENDING);
    f->pending[i].ticket = ticket;
    f->pending[i].node = node;
    f->pending[i].due_ms = f->now_ms + DELAY_MS;
    f->end++;
    f->let_in++;
    return true;
}

static void a_flood_on_all_nodes_gets_its_rate_and_no_more(void **state)
{
    const unsigned seconds = 20;
    struct fixture *f = *state;

    for (unsigned i = 0; i < seconds * 1000; i++) {
        for (unsigned node = 0; node < NODES; node++) {
            (void)try_write(f, node, "busy");
            (void)try_write(f, node, "busy");
        }
        turn(f);
    }
    /* One second's worth at the start, and what comes at the same moment. */
    assert_in_range(f->let_in, seconds * PER_S - PER_S / 20, (seconds + 1) * PER_S + 20);
    assert_true(f->refused > 100 * PER_S);
}

static void one_who_stays_below_is_never_refused(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < 20000; i++) {
        if (i % 6 == 0) {
            assert_true(try_write(f, i / 6 % NODES, "busy"));
        }
        turn(f);
    }
}

static void others_do_not_pay_for_it(void **state)
{
    struct fixture *f = *state;
    struct rates_ticket ticket;

    for (unsigned i = 0; i < 2000; i++) {
        (void)try_write(f, 0, "busy");
        assert_int_equal(rates_admit(f->nodes[0], slice_of_string("calm"), 1, f->now_ms, &ticket),
                         0);
        rates_settle(f->nodes[0], &ticket);
        turn(f);
    }
    assert_true(f->refused > 0);
}

static uint64_t wait_of(struct fixture *f, const char *ns)
{
    struct rates_ticket ticket;
    uint64_t wait_ms = rates_admit(f->nodes[0], slice_of_string(ns), 1, f->now_ms, &ticket);

    rates_settle(f->nodes[0], &ticket);
    return wait_ms;
}

/* A node that starts executes what it missed, hours of it, within a moment. */
static void what_was_written_long_ago_counts_for_then(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < 100000; i++) {
        execute_on(f, 0, "busy", PER_S, AHEAD_MS + i * 10);
    }
    assert_int_equal(wait_of(f, "busy"), 0);
}

static void who_is_refused_hears_when_to_come_again(void **state)
{
    struct fixture *f = *state;
    uint64_t wait_ms;

    for (unsigned i = 0; i < 12; i++) {
        execute_on(f, 0, "slow", 5, f->now_ms + AHEAD_MS);
    }
    wait_ms = wait_of(f, "slow");
    assert_in_range(wait_ms, 1600, 1610); /* 7 too many, and the next one. */
    f->now_ms += wait_ms - 2;
    assert_int_not_equal(wait_of(f, "slow"), 0);
    f->now_ms += 2;
    assert_int_equal(wait_of(f, "slow"), 0);
}

static void another_quota_counts_at_once(void **state)
{
    struct fixture *f = *state;
    struct operation change = {.kind = OPERATION_NAMESPACE_PATCH,
                               .ns = {.name = slice_of_string("slow")}};
    const struct command command = {.n_operations = 1, .operations = &change};

    for (unsigned i = 0; i < 100; i++) {
        execute_on(f, 0, "slow", 5, f->now_ms + AHEAD_MS);
    }
    assert_int_not_equal(wait_of(f, "slow"), 0);
    rates_on_command(f->nodes[0], &command, 0, f->now_ms, f->now_ms + AHEAD_MS);
    assert_int_equal(wait_of(f, "slow"), 0);
}

static void many_namespaces_are_told_apart(void **state)
{
    struct fixture *f = *state;
    char name[16];

    for (unsigned round = 0; round < 3; round++) {
        for (unsigned i = 0; i < 1000; i++) {
            (void)snprintf(name, sizeof name, "ns%u", i);
            execute_on(f, 0, name, 1 + i % 2, f->now_ms + AHEAD_MS);
        }
        for (unsigned i = 0; i < 1000; i++) {
            (void)snprintf(name, sizeof name, "ns%u", i);
            assert_int_equal(wait_of(f, name) == 0, i % 2 == 1);
        }
        f->now_ms += 10000;
    }
}

static void only_what_adds_counts(void **state)
{
    static const struct {
        enum operation_kind kind;
        uint32_t writes;
    } kinds[] = {
        {OPERATION_ITEM_PUT, 1},   {OPERATION_ITEM_DELETE, 0},       {OPERATION_SESSION_TOUCH, 0},
        {OPERATION_POLL, 0},       {OPERATION_INSTANCE_REGISTER, 0}, {OPERATION_TASKS_CREATE, 1},
        {OPERATION_USER_ERASE, 0}, {OPERATION_TASK_FAIL, 0},
    };
    struct operation operations[2] = {{.kind = OPERATION_EVENTS_APPEND},
                                      {.kind = OPERATION_ITEM_PUT}};
    struct command command = {.ns = slice_of_string("a"), .operations = operations};

    (void)state;
    command.n_operations = 2;
    assert_int_equal(rates_weigh(&command), 2);
    operations[1].kind = OPERATION_TASK_COMPLETE;
    assert_int_equal(rates_weigh(&command), 0);
    command.n_operations = 1;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        operations[0].kind = kinds[i].kind;
        assert_int_equal(rates_weigh(&command), kinds[i].writes);
    }
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_flood_on_all_nodes_gets_its_rate_and_no_more),
        TEST(one_who_stays_below_is_never_refused),
        TEST(others_do_not_pay_for_it),
        TEST(what_was_written_long_ago_counts_for_then),
        TEST(who_is_refused_hears_when_to_come_again),
        TEST(another_quota_counts_at_once),
        TEST(many_namespaces_are_told_apart),
        cmocka_unit_test(only_what_adds_counts),
    };

    return cmocka_run_group_tests_name("rates", tests, NULL, NULL);
}
