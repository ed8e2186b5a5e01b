/* max_starts_per_minute of an agent, as the log executes it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/tasks/agent.h"
#include "tests/lib/storage/task_fixture.h"

static void set_rate(struct execution_fixture *f, uint64_t per_minute)
{
    const struct operation operation = {.kind = OPERATION_AGENT_PATCH,
                                        .agent = {.id = slice_of_string(TASK_AGENT),
                                                  .has_max_starts = true,
                                                  .max_starts_per_minute = per_minute}};

    assert_int_equal(execution_run(f, &operation), OUTCOME_OK);
}

/* Gives the epoch of the instance i. */
static uint64_t begin(struct execution_fixture *f, uint64_t per_minute, unsigned n_tasks)
{
    uint64_t instance;
    char id[32];

    f->execution.feature_level = 3;
    instance = worker_register(f, "i");
    for (unsigned i = 0; i < n_tasks; i++) {
        (void)snprintf(id, sizeof id, "t%u", i);
        create_task(f, task_new(id));
    }
    set_rate(f, per_minute);
    return instance;
}

/* Take and complete as many as it gets, and give their number. */
static unsigned work(struct execution_fixture *f, uint64_t instance)
{
    struct hands hands = {0};
    struct polled_ids polled;

    assert_int_equal(worker_poll(f, "i", instance, &hands, LIMIT_TAKEN_TASKS, false, &polled),
                     OUTCOME_OK);
    for (uint32_t i = 0; i < hands.n; i++) {
        assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, hands.ids[i], hands.held[i].epoch),
                         OUTCOME_OK);
    }
    return polled.n_tasks;
}

static uint64_t next_start_ms(struct execution_fixture *f)
{
    struct agent_counts counts = agent_counts_of(f);
    struct agent_row row;

    assert_int_equal(
        agent_read(f->execution.txn, FIXTURE_NAMESPACE_ID, slice_of_string(TASK_AGENT), &row),
        STATUS_OK);
    return agent_next_start_ms(&row, &counts, f->now_ms);
}

static void starts_are_one_interval_apart(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t instance = begin(f, 7, 3);

    assert_int_equal(next_start_ms(f), 0);
    assert_int_equal(work(f, instance), 1);
    assert_int_equal(next_start_ms(f), f->now_ms + 8572); /* A seventh of a minute, rounded up. */
    f->now_ms += 8571;
    assert_int_equal(work(f, instance), 0);
    f->now_ms++;
    assert_int_equal(next_start_ms(f), 0);
    assert_int_equal(work(f, instance), 1);
}

static void a_quiet_time_saves_the_starts_of_one_second(void **state)
{
    static const unsigned cases[][2] = {{1, 1}, {119, 1}, {120, 2}, {180, 3}, {1200, 20}};
    struct execution_fixture *f = *state;
    uint64_t instance = begin(f, 1, 40);

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        set_rate(f, cases[i][0]);
        f->now_ms += 3600000;
        assert_int_equal(work(f, instance), cases[i][1]);
        assert_int_equal(work(f, instance), 0);
    }
}

static void a_worker_that_asks_late_still_gets_the_whole_rate(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t instance = begin(f, 600, 700);
    unsigned n = 0;

    assert_int_equal(work(f, instance), 10);
    for (unsigned ms = 0; ms < 60000; ms += 240) {
        f->now_ms += 240;
        n += work(f, instance);
    }
    assert_int_equal(n, 600);
}

static void a_new_limit_applies_at_once(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t instance = begin(f, 1, 5);

    assert_int_equal(work(f, instance), 1);
    set_rate(f, 60);
    assert_int_equal(next_start_ms(f), f->now_ms + 1000);
    set_rate(f, 0);
    assert_int_equal(work(f, instance), 4);
}

static void each_attempt_counts_but_not_a_lost_answer(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t instance = begin(f, 1, 1);
    uint64_t due_ms = f->now_ms + 60000;
    struct hands hands = {0};
    struct polled_ids polled;
    uint64_t epoch;

    assert_int_equal(worker_poll(f, "i", instance, &hands, 1, true, &polled), OUTCOME_OK);
    f->now_ms += 10;
    epoch = worker_take(f, "i", instance, &hands, "t0");
    assert_int_equal(next_start_ms(f), due_ms);

    assert_int_equal(task_step(f, OPERATION_TASK_FAIL, "t0", epoch), OUTCOME_OK);
    task_wait_ms(f, due_ms - 1 - f->now_ms);
    assert_int_equal(work(f, instance), 0);
    f->now_ms++;
    assert_int_equal(work(f, instance), 1);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, execution_fixture_setup, execution_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(starts_are_one_interval_apart),
        TEST(a_quiet_time_saves_the_starts_of_one_second),
        TEST(a_worker_that_asks_late_still_gets_the_whole_rate),
        TEST(a_new_limit_applies_at_once),
        TEST(each_attempt_counts_but_not_a_lost_answer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
