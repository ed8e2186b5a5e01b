/* The rules of tasks, one by one: who gets them, when, and what becomes of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/schema/feature.h"
#include "storage/schema/old_levels.h"
#include "tests/lib/storage/task_fixture.h"

#define HOUR_MS 3600000ull
#define DAY_MS  (24 * HOUR_MS)

static void a_task_whose_answer_was_lost_comes_again(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    struct hands hands = {0};
    struct polled_ids polled;

    create_task(f, task_new("t"));
    assert_int_equal(worker_poll(f, "i", epoch, &hands, 1, true, &polled), OUTCOME_OK);
    assert_int_equal(polled.n_tasks, 1);

    assert_int_equal(worker_poll(f, "i", epoch, &hands, 0, false, &polled), OUTCOME_OK);
    assert_string_equal(polled.tasks[0], "t");
    assert_int_equal(task_row_of(f, "t").attempt, 1);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "t", hands_epoch(&hands, "t")),
                     OUTCOME_OK);
}

static void a_worker_that_restarts_frees_its_tasks_at_once(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    struct hands hands = {0};
    struct hands none = {0};
    struct polled_ids polled;
    uint64_t newer;

    create_task(f, task_new("t"));
    (void)worker_take(f, "i", epoch, &hands, "t");
    newer = worker_register(f, "i");
    assert_int_equal(worker_poll(f, "i", epoch, &hands, 1, false, &polled), OUTCOME_FENCED);
    assert_int_equal(f->result.number, newer);

    execution_maintain_all(f);
    assert_int_equal(worker_take(f, "i", newer, &none, NULL), 0);
    task_wait_ms(f, 1000); /* backoff_ms, not the lease. */
    (void)worker_take(f, "i", newer, &none, "t");
    assert_int_equal(task_row_of(f, "t").attempt, 2);
}

static void a_worker_that_stalled_keeps_what_nobody_took(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t slow = worker_register(f, "slow");
    uint64_t quick = worker_register(f, "quick");
    struct hands hands = {0};
    struct hands others = {0};
    struct polled_ids polled;

    create_task(f, task_new("kept"));
    create_task(f, task_new("lost"));
    (void)worker_take(f, "slow", slow, &hands, "kept");
    (void)worker_take(f, "slow", slow, &hands, "lost");
    worker_end_lease(f, slow);
    execution_maintain_all(f);
    assert_int_equal(agent_counts_of(f).instances, 1);
    task_wait_ms(f, 1000);
    assert_int_equal(task_row_of(f, "kept").status, TASK_QUEUED);
    (void)worker_take(f, "quick", quick, &others, "kept");
    f->now_ms++;
    assert_int_equal(task_step(f, OPERATION_TASK_RELEASE, "kept", hands_epoch(&others, "kept")),
                     OUTCOME_OK);
    hands_drop(&others, "kept");
    (void)worker_take(f, "quick", quick, &others, "lost");

    /* "kept" has another epoch now; "lost" is somebody else's. */
    assert_int_equal(worker_poll(f, "slow", slow, &hands, 0, false, &polled), OUTCOME_OK);
    assert_int_equal(polled.n_stops, 2);
    assert_int_equal(agent_counts_of(f).instances, 2);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "lost", hands_epoch(&hands, "lost")),
                     OUTCOME_FENCED);
}

static void a_lease_that_ended_for_a_moment_costs_nothing(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    struct hands hands = {0};
    struct polled_ids polled;
    uint64_t of_task;

    create_task(f, task_new("t"));
    of_task = worker_take(f, "i", epoch, &hands, "t");
    worker_end_lease(f, epoch);
    task_wait_ms(f, 5000);
    assert_int_equal(worker_poll(f, "i", epoch, &hands, 0, false, &polled), OUTCOME_OK);
    assert_int_equal(polled.n_stops, 0);
    assert_int_equal(task_row_of(f, "t").status, TASK_RUNNING);
    assert_int_equal(task_row_of(f, "t").attempt, 1);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "t", of_task), OUTCOME_OK);
}

static void a_task_that_kills_its_workers_fails_in_the_end(void **state)
{
    struct execution_fixture *f = *state;

    create_task(f, task_new("t"));
    for (unsigned i = 0; i < 3; i++) {
        uint64_t epoch = worker_register(f, "i");
        struct hands hands = {0};

        (void)worker_take(f, "i", epoch, &hands, "t");
        worker_end_lease(f, epoch);
        execution_maintain_all(f);
        task_wait_ms(f, HOUR_MS);
    }
    assert_int_equal(task_row_of(f, "t").status, TASK_FAILED);
    task_wait_ms(f, 13 * DAY_MS);
    assert_int_equal(task_row_of(f, "t").status, TASK_FAILED);
    task_wait_ms(f, DAY_MS);
    assert_int_equal(execution_count(f, KEY_TASK), 0);
}

static void workers_that_leave_use_up_no_attempt(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch;
    struct hands hands = {0};

    create_task(f, task_new("t"));
    for (unsigned i = 0; i < 10; i++) {
        struct hands leaving = {0};

        epoch = worker_register(f, "i");
        (void)worker_take(f, "i", epoch, &leaving, "t");
        assert_int_equal(worker_leave(f, "i", epoch), OUTCOME_NO_CONTENT);
        execution_maintain_all(f);
    }
    epoch = worker_register(f, "i");
    (void)worker_take(f, "i", epoch, &hands, "t");
    assert_int_equal(task_row_of(f, "t").attempt, 1);
}

static void a_worker_that_hangs_frees_the_lane(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    struct new_task hanging = task_in_lane("hangs", "s");
    struct hands hands = {0};

    hanging.timeout_ms = 20000;
    hanging.max_attempts = 1;
    create_task(f, hanging);
    create_task(f, task_in_lane("next", "s"));
    (void)worker_take(f, "i", epoch, &hands, "hangs");
    assert_int_equal(worker_take(f, "i", epoch, &hands, NULL), 0);
    task_wait_ms(f, 19999);
    assert_int_equal(worker_take(f, "i", epoch, &hands, NULL), 0);
    task_wait_ms(f, 1);
    assert_int_equal(task_row_of(f, "hangs").status, TASK_FAILED);
    hands_drop(&hands, "hangs");
    (void)worker_take(f, "i", epoch, &hands, "next");
}

static void a_cancelled_task_ends_without_its_worker(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    struct hands hands = {0};

    create_task(f, task_new("t"));
    (void)worker_take(f, "i", epoch, &hands, "t");
    assert_int_equal(task_step(f, OPERATION_TASK_CANCEL, "t", 0), OUTCOME_OK);
    task_wait_ms(f, 29999);
    assert_int_equal(task_row_of(f, "t").status, TASK_RUNNING);
    task_wait_ms(f, 1);
    assert_int_equal(task_row_of(f, "t").status, TASK_CANCELLED);
}

static void repeated_in_a_transaction_an_end_is_refused(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    struct hands hands = {0};
    uint64_t of_task;

    create_task(f, task_new("t"));
    of_task = worker_take(f, "i", epoch, &hands, "t");
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "t", of_task), OUTCOME_OK);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "t", of_task), OUTCOME_OK);
    f->execution.in_transaction = true;
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "t", of_task), OUTCOME_FENCED);
    f->execution.in_transaction = false;
}

static void a_person_can_end_a_task_that_nobody_takes(void **state)
{
    struct execution_fixture *f = *state;

    create_task(f, task_new("t"));
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "t", 0), OUTCOME_OK);
    assert_int_equal(task_row_of(f, "t").status, TASK_SUCCEEDED);
}

static void ended_tasks_leave_nothing(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task task = task_in_lane("t", "s");
    struct operation removed = {.kind = OPERATION_AGENT_DELETE,
                                .agent = {.id = slice_of_string(TASK_AGENT)}};

    task.session_id = slice_of_string("s");
    task.user_id = slice_of_string("u");
    create_task(f, task);
    assert_int_equal(execution_run(f, &removed), OUTCOME_PROTECTED);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "t", 0), OUTCOME_OK);
    task_wait_ms(f, DAY_MS);
    tasks_check_records(f);
    assert_int_equal(execution_run(f, &removed), OUTCOME_NO_CONTENT);
    execution_maintain_all(f);
    for (unsigned kind = KEY_AGENT; kind <= KEY_HELD_TASKS; kind++) {
        assert_int_equal(execution_count(f, (enum key_kind)kind), 0);
    }
    assert_int_equal(f->execution.counters.bytes, 0);
}

static enum outcome claim(struct execution_fixture *f, const char *instance, uint64_t epoch)
{
    const struct operation operation = {.kind = OPERATION_SESSION_CLAIM,
                                        .claim = {.session_id = slice_of_string("s"),
                                                  .agent_id = slice_of_string(TASK_AGENT),
                                                  .instance_id = slice_of_string(instance),
                                                  .holder_epoch = epoch}};

    return execution_run(f, &operation);
}

static void nobody_owns_what_he_had_before_a_restore(void **state)
{
    const struct operation put = {.kind = OPERATION_SESSION_PUT,
                                  .session = {.id = slice_of_string("s")}};
    struct execution_fixture *f = *state;
    struct origin_row origin = {.revision = 1};
    struct buffer payload = BUFFER_EMPTY;
    struct key key = key_origin();

    assert_int_equal(execution_run(f, &put), OUTCOME_CREATED);
    assert_int_equal(claim(f, "i", worker_register(f, "i")), OUTCOME_OK);
    assert_int_equal(claim(f, "j", worker_register(f, "j")), OUTCOME_OWNED);

    origin.numbers_above = execution_revision(f);
    f->execution.numbers_above = origin.numbers_above;
    origin_row_encode(&origin, &payload);
    assert_int_equal(txn_put(f->execution.txn, key_slice(&key), buffer_slice(&payload)), STATUS_OK);
    buffer_close(&payload);
    assert_int_equal(claim(f, "j", worker_register(f, "j")), OUTCOME_OK);
}

static void all_that_failed_can_start_over(void **state)
{
    struct execution_fixture *f = *state;
    struct operation retry = {.kind = OPERATION_AGENT_RETRY,
                              .agent = {.id = slice_of_string(TASK_AGENT)}};
    struct operation fail = {.kind = OPERATION_TASK_FAIL, .task = {.is_final = true}};
    struct retried_row row;
    char id[16];

    for (unsigned i = 0; i < 1001; i++) {
        (void)snprintf(id, sizeof id, "t%u", i);
        create_task(f, task_new(id));
        fail.task.id = slice_of_string(id);
        assert_int_equal(execution_run(f, &fail), OUTCOME_OK);
    }
    assert_int_equal(execution_run(f, &retry), OUTCOME_OK);
    assert_int_equal(retried_row_decode(f->result.row, &row), STATUS_OK);
    assert_int_equal(row.retried, 1000);
    assert_true(row.more);
    assert_int_equal(execution_run(f, &retry), OUTCOME_OK);
    assert_int_equal(retried_row_decode(f->result.row, &row), STATUS_OK);
    assert_int_equal(row.retried, 1);
    assert_false(row.more);
    assert_int_equal(agent_counts_of(f).queued, 1001);
}

static void an_agent_may_run_only_so_many(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    struct operation change = {
        .kind = OPERATION_AGENT_PATCH,
        .agent = {.id = slice_of_string(TASK_AGENT), .has_max_running = true, .max_running = 2}};
    struct hands hands = {0};
    struct polled_ids polled;

    assert_int_equal(execution_run(f, &change), OUTCOME_OK);
    create_task(f, task_new("a"));
    create_task(f, task_new("b"));
    create_task(f, task_new("c"));
    assert_int_equal(worker_poll(f, "i", epoch, &hands, 3, false, &polled), OUTCOME_OK);
    assert_int_equal(polled.n_tasks, 2);

    change.agent.max_running = 0;
    change.agent.has_pause = true;
    change.agent.pause_ms = 1000;
    assert_int_equal(execution_run(f, &change), OUTCOME_OK);
    assert_int_equal(worker_take(f, "i", epoch, &hands, NULL), 0);
    task_wait_ms(f, 1000);
    (void)worker_take(f, "i", epoch, &hands, "c");
}

#define LARGE_PER_POLL (LIMIT_POLL_BYTES / LIMIT_TASK_BYTES)
#define LARGE_TASKS    (LIMIT_COMMAND_BYTES / LIMIT_TASK_BYTES + 1) /* Too many for one result. */

/* Create LARGE_TASKS tasks with the largest payload, and let the worker "i" take them all. */
static void take_large_tasks(struct execution_fixture *f, uint64_t epoch)
{
    struct buffer payload = BUFFER_EMPTY;
    struct hands hands = {0};
    struct polled_ids polled;
    char id[16];

    memset(buffer_extend(&payload, LIMIT_TASK_BYTES), '1', LIMIT_TASK_BYTES);
    for (unsigned i = 0; i < LARGE_TASKS; i++) {
        struct new_task task;

        (void)snprintf(id, sizeof id, "t%u", i);
        task = task_new(id);
        task.payload = buffer_slice(&payload);
        create_task(f, task);
    }
    buffer_close(&payload);
    while (hands.n < LARGE_TASKS) {
        assert_int_equal(worker_poll(f, "i", epoch, &hands, LIMIT_TAKEN_TASKS, false, &polled),
                         OUTCOME_OK);
        assert_in_range(polled.n_tasks, 1, LARGE_PER_POLL);
    }
}

static void large_tasks_come_again_in_several_polls(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    struct hands hands = {0};
    struct polled_ids polled;

    f->execution.feature_level = FEATURE_LEVEL;
    take_large_tasks(f, epoch);

    while (hands.n < LARGE_TASKS) {
        assert_int_equal(worker_poll(f, "i", epoch, &hands, 0, false, &polled), OUTCOME_OK);
        assert_in_range(polled.n_tasks, 1, LARGE_PER_POLL);
    }
}

static void large_tasks_come_again_all_at_once_at_level_2(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    struct hands hands = {0};
    struct polled_ids polled;

    f->execution.feature_level = 2;
    take_large_tasks(f, epoch);

    assert_int_equal(worker_poll(f, "i", epoch, &hands, 0, false, &polled), OUTCOME_OK);
    assert_int_equal(polled.n_tasks, LARGE_TASKS);
}

/* Pause the agent, and PUT it without a pause. Then a worker must get the task @id, or none. */
static void pause_and_put(struct execution_fixture *f, unsigned level, const char *id)
{
    struct operation put = {
        .kind = OPERATION_AGENT_PUT,
        .agent = {.id = slice_of_string(TASK_AGENT), .has_pause = true, .pause_ms = 1000}};
    struct hands hands = {0};

    f->execution.feature_level = level;
    assert_int_equal(execution_run(f, &put), OUTCOME_OK);
    put.agent.has_pause = false;
    assert_int_equal(execution_run(f, &put), OUTCOME_OK);
    (void)worker_take(f, "i", worker_register(f, "i"), &hands, id);
}

static void a_put_of_an_agent_keeps_its_pause_from_level_3_on(void **state)
{
    create_task(*state, task_new("t"));

    pause_and_put(*state, FEATURE_LEVEL_KEPT_PAUSE, NULL);
    pause_and_put(*state, 2, "t");
}

static void below_level_8_a_task_of_another_agent_or_user_is_a_duplicate(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task first = task_new("t");
    struct new_task others[] = {task_new("t"), task_new("t")};

    first.user_id = slice_of_string("ada");
    others[0].user_id = slice_of_string("bob");
    others[1].agent_id = slice_of_string("other");
    create_task(f, first);

    for (unsigned i = 0; i < 2; i++) {
        f->execution.feature_level = FEATURE_LEVEL_OWNER_CHECK;
        assert_int_equal(create_tasks(f, &others[i], 1), OUTCOME_OWNER_DIFFERS);
        f->execution.feature_level = FEATURE_LEVEL_OWNER_CHECK - 1;
        assert_int_equal(create_tasks(f, &others[i], 1), OUTCOME_OK);
    }
    assert_true(slice_equals_string(task_row_of(f, "t").agent_id, TASK_AGENT));
    assert_true(slice_equals_string(task_row_of(f, "t").user_id, "ada"));
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, execution_fixture_setup, execution_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_task_whose_answer_was_lost_comes_again),
        TEST(large_tasks_come_again_in_several_polls),
        TEST(large_tasks_come_again_all_at_once_at_level_2),
        TEST(a_worker_that_restarts_frees_its_tasks_at_once),
        TEST(a_worker_that_stalled_keeps_what_nobody_took),
        TEST(a_lease_that_ended_for_a_moment_costs_nothing),
        TEST(a_task_that_kills_its_workers_fails_in_the_end),
        TEST(workers_that_leave_use_up_no_attempt),
        TEST(a_worker_that_hangs_frees_the_lane),
        TEST(a_cancelled_task_ends_without_its_worker),
        TEST(repeated_in_a_transaction_an_end_is_refused),
        TEST(a_person_can_end_a_task_that_nobody_takes),
        TEST(ended_tasks_leave_nothing),
        TEST(nobody_owns_what_he_had_before_a_restore),
        TEST(all_that_failed_can_start_over),
        TEST(an_agent_may_run_only_so_many),
        TEST(a_put_of_an_agent_keeps_its_pause_from_level_3_on),
        TEST(below_level_8_a_task_of_another_agent_or_user_is_a_duplicate),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
