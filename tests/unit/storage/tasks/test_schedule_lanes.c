/* How the tasks of schedules share lanes with other tasks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/schema/feature.h"
#include "storage/schema/old_levels.h"
#include "storage/tasks/run_id.h"
#include "storage/tasks/schedule.h"
#include "storage/tasks/task.h"
#include "tests/lib/storage/task_fixture.h"

#define FIRST_MS  1900000000000ull
#define FIRST     "@2030-03-17T17:46:40Z"
#define SECOND    "@2030-03-17T17:47:40Z"
#define OLD_LEVEL (FEATURE_LEVEL_SCHEDULE_LANES - 1)

static struct new_task in_chat(const char *id, const char *lane, const char *payload)
{
    struct new_task task = task_in_lane(id, lane);

    task.session_id = slice_of_string("chat");
    task.payload = slice_of_string(payload);
    return task;
}

static struct new_task replacing(struct new_task task)
{
    task.when_busy = WHEN_BUSY_REPLACE;
    return task;
}

/* Store a schedule that is named like @task. The API stores that name as the default lane. */
static void put_schedule(struct execution_fixture *f, struct new_task task)
{
    struct operation put = {.kind = OPERATION_SCHEDULE_PUT,
                            .schedule = {.id = task.id, .cron = slice_of_string("* * * * *")}};
    struct buffer encoded = BUFFER_EMPTY;

    new_task_encode(&task, &encoded);
    put.schedule.task = buffer_slice(&encoded);
    assert_true(outcome_is_success(execution_run(f, &put)));
    buffer_close(&encoded);
}

/* Run the schedule @id at its next time, which begins at FIRST_MS. */
static void run(struct execution_fixture *f, const char *id)
{
    struct schedule_run next = {.namespace_id = FIXTURE_NAMESPACE_ID, .id = slice_of_string(id)};
    struct operation operation = {.kind = OPERATION_SCHEDULES_RUN, .runs = {1, &next}};
    struct schedule_row row;

    assert_int_equal(schedule_read(f->execution.txn, FIXTURE_NAMESPACE_ID, next.id, &row),
                     STATUS_OK);
    next.was_ms = row.next_at_ms;
    next.run_ms = row.next_at_ms == 0 ? FIRST_MS : row.next_at_ms;
    next.next_ms = next.run_ms + 60000;
    assert_int_equal(execution_run(f, &operation), OUTCOME_NO_CONTENT);
    tasks_check_records(f);
}

static void assert_payload(struct execution_fixture *f, const char *id, const char *expected)
{
    struct task_row row = task_row_of(f, id);
    struct slice payload;

    assert_int_equal(task_read_text(f->execution.txn, &row, TASK_PAYLOAD, &payload), STATUS_OK);
    assert_true(slice_equals_string(payload, expected));
}

/* --- The default lane --- */

static void a_reminder_waits_for_the_running_question(void **state)
{
    struct execution_fixture *f = *state;
    struct hands hands = {0};
    uint64_t worker = worker_register(f, "w");
    uint64_t epoch;

    put_schedule(f, replacing(in_chat("remind", "remind", "1")));
    create_task(f, in_chat("question", "chat", "2"));
    epoch = worker_take(f, "w", worker, &hands, "question");

    run(f, "remind");

    (void)worker_take(f, "w", worker, &hands, NULL);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "question", epoch), OUTCOME_OK);
    hands_drop(&hands, "question");
    (void)worker_take(f, "w", worker, &hands, "remind" FIRST);
}

static void at_level_7_a_reminder_runs_beside_the_question(void **state)
{
    struct execution_fixture *f = *state;
    struct hands hands = {0};
    uint64_t worker = worker_register(f, "w");

    f->execution.feature_level = OLD_LEVEL;
    put_schedule(f, replacing(in_chat("remind", "remind", "1")));
    create_task(f, in_chat("question", "chat", "2"));
    (void)worker_take(f, "w", worker, &hands, "question");

    run(f, "remind");

    (void)worker_take(f, "w", worker, &hands, "remind" FIRST);
}

static void another_lane_keeps_a_schedule_apart_from_its_session(void **state)
{
    struct execution_fixture *f = *state;

    put_schedule(f, replacing(in_chat("remind", "own", "1")));

    run(f, "remind");

    assert_true(slice_equals_string(task_row_of(f, "remind" FIRST).lane, "own"));
}

static void a_task_of_level_7_stays_in_its_lane_beside_one_new_task(void **state)
{
    struct execution_fixture *f = *state;

    f->execution.feature_level = OLD_LEVEL;
    put_schedule(f, replacing(in_chat("remind", "remind", "1")));
    run(f, "remind");
    f->execution.feature_level = FEATURE_LEVEL;
    create_task(f, in_chat("question", "chat", "2"));

    run(f, "remind");
    run(f, "remind");

    assert_int_equal(execution_count(f, KEY_TASK), 3);
    assert_true(slice_equals_string(task_row_of(f, "remind" FIRST).lane, "remind"));
    assert_true(slice_equals_string(task_row_of(f, "remind" SECOND).lane, "chat"));
}

/* --- Replacing --- */

static void run_two_schedules_behind_a_question(struct execution_fixture *f)
{
    create_task(f, in_chat("question", "chat", "1"));
    put_schedule(f, replacing(in_chat("news", "chat", "2")));
    put_schedule(f, replacing(in_chat("weather", "chat", "3")));
    for (unsigned i = 0; i < 3; i++) {
        run(f, "news");
        run(f, "weather");
    }
}

static void a_run_replaces_only_its_own_schedules_task(void **state)
{
    struct execution_fixture *f = *state;

    run_two_schedules_behind_a_question(f);
    put_schedule(f, replacing(in_chat("news", "chat", "4")));

    run(f, "news");

    assert_int_equal(execution_count(f, KEY_TASK), 3);
    assert_payload(f, "question", "1");
    assert_payload(f, "news" FIRST, "4");
    assert_payload(f, "weather" FIRST, "3");
}

static void at_level_7_a_run_replaces_the_lanes_newest_task(void **state)
{
    struct execution_fixture *f = *state;

    f->execution.feature_level = OLD_LEVEL;

    run_two_schedules_behind_a_question(f);

    assert_int_equal(execution_count(f, KEY_TASK), 1);
    assert_payload(f, "question", "3");
}

static void a_run_replaces_a_task_that_level_7_has_stored(void **state)
{
    struct execution_fixture *f = *state;

    f->execution.feature_level = OLD_LEVEL;
    put_schedule(f, replacing(in_chat("news", "chat", "1")));
    run(f, "news");
    f->execution.feature_level = FEATURE_LEVEL;
    put_schedule(f, replacing(in_chat("news", "chat", "2")));

    run(f, "news");

    assert_int_equal(execution_count(f, KEY_TASK), 1);
    assert_payload(f, "news" FIRST, "2");
}

static void a_run_replaces_no_task_whose_id_only_resembles_its_own(void **state)
{
    static const char *const ids[] = {"newr" FIRST, "news", "news@2030-03-17T17:46:39",
                                      "news@2030-03-17T17:46:3-Z", "news" FIRST FIRST};
    struct execution_fixture *f = *state;
    const size_t n_ids = sizeof ids / sizeof *ids;

    put_schedule(f, replacing(in_chat("news", "chat", "2")));

    for (size_t i = 0; i < n_ids; i++) {
        struct slice previous;

        create_task(f, in_chat(ids[i], "chat", "1"));
        assert_int_equal(run_id_find_previous(f->execution.txn, FIXTURE_NAMESPACE_ID,
                                              slice_of_string("news" SECOND), &previous),
                         STATUS_OK);
        assert_int_equal(previous.size, 0);
    }
    run(f, "news");

    assert_int_equal(execution_count(f, KEY_TASK), n_ids + 1);
}

static void a_started_run_is_not_replaced(void **state)
{
    struct execution_fixture *f = *state;
    struct hands hands = {0};

    put_schedule(f, replacing(in_chat("news", "chat", "1")));
    run(f, "news");
    (void)worker_take(f, "w", worker_register(f, "w"), &hands, "news" FIRST);

    run(f, "news");
    run(f, "news");

    assert_int_equal(execution_count(f, KEY_TASK), 2);
    assert_int_equal(task_row_of(f, "news" SECOND).status, TASK_QUEUED);
}

static void no_other_task_replaces_a_run(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task correction = in_chat("correction", "chat", "2");

    correction.when_busy = WHEN_BUSY_INTERRUPT;
    put_schedule(f, replacing(in_chat("news", "chat", "1")));
    run(f, "news");

    create_task(f, correction);
    run(f, "news");

    assert_payload(f, "news" FIRST, "1");
    assert_payload(f, "correction", "2");
    correction = replacing(in_chat("again", "chat", "3"));
    assert_int_equal(create_tasks(f, &correction, 1), OUTCOME_OK);
    assert_payload(f, "correction", "3");
}

static void at_level_7_another_task_replaces_a_run(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task correction = replacing(in_chat("correction", "chat", "2"));

    f->execution.feature_level = OLD_LEVEL;
    put_schedule(f, replacing(in_chat("news", "chat", "1")));
    run(f, "news");

    assert_int_equal(create_tasks(f, &correction, 1), OUTCOME_OK);

    assert_payload(f, "news" FIRST, "2");
}

static void a_schedule_continues_if_another_agent_has_the_id_of_a_run(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task other = in_chat("news" FIRST, "chat", "1");

    other.agent_id = slice_of_string("other");
    create_task(f, other);
    put_schedule(f, replacing(in_chat("news", "chat", "2")));
    create_task(f, in_chat("question", "chat", "3"));

    run(f, "news");
    run(f, "news");

    assert_payload(f, "news" FIRST, "1");
    assert_payload(f, "news" SECOND, "2");
}

static int setup(void **state)
{
    int status = execution_fixture_setup(state);
    struct execution_fixture *f = *state;

    f->execution.feature_level = FEATURE_LEVEL;
    return status;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, execution_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_reminder_waits_for_the_running_question),
        TEST(at_level_7_a_reminder_runs_beside_the_question),
        TEST(another_lane_keeps_a_schedule_apart_from_its_session),
        TEST(a_task_of_level_7_stays_in_its_lane_beside_one_new_task),
        TEST(a_run_replaces_only_its_own_schedules_task),
        TEST(at_level_7_a_run_replaces_the_lanes_newest_task),
        TEST(a_run_replaces_a_task_that_level_7_has_stored),
        TEST(a_run_replaces_no_task_whose_id_only_resembles_its_own),
        TEST(a_started_run_is_not_replaced),
        TEST(no_other_task_replaces_a_run),
        TEST(at_level_7_another_task_replaces_a_run),
        TEST(a_schedule_continues_if_another_agent_has_the_id_of_a_run),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
