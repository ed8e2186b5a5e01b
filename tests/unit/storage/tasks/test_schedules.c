/* What schedules do to the state, when the leader says that their time has come. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/schema/feature.h"
#include "storage/schema/old_levels.h"
#include "storage/tasks/schedule.h"
#include "tests/lib/storage/task_fixture.h"

#define NINE_MS  1900000000000ull /* 2030-03-17T17:46:40Z */
#define TASK_ID  "s@2030-03-17T17:46:40Z"
#define LATER_MS (NINE_MS + 60000)

/* Create or change the schedule "s". */
static enum outcome put(struct execution_fixture *f, enum operation_kind kind, const char *cron,
                        const struct new_task *task)
{
    struct operation operation = {.kind = kind, .schedule = {.id = slice_of_string("s")}};
    struct buffer encoded = BUFFER_EMPTY;
    enum outcome outcome;

    operation.schedule.cron = slice_of_string(cron);
    if (task != NULL) {
        new_task_encode(task, &encoded);
        operation.schedule.task = buffer_slice(&encoded);
    }
    outcome = execution_run(f, &operation);
    buffer_close(&encoded);
    return outcome;
}

static struct new_task in_its_lane(const char *payload)
{
    struct new_task task = task_new("s");

    task.lane = slice_of_string("s");
    task.when_busy = WHEN_BUSY_REPLACE;
    task.payload = slice_of_string(payload);
    return task;
}

static void run(struct execution_fixture *f, uint64_t was_ms, uint64_t run_ms, uint64_t next_ms)
{
    struct schedule_run run = {FIXTURE_NAMESPACE_ID, slice_of_string("s"), was_ms, run_ms, next_ms};
    struct operation operation = {.kind = OPERATION_SCHEDULES_RUN, .runs = {1, &run}};

    assert_int_equal(execution_run(f, &operation), OUTCOME_NO_CONTENT);
}

static struct schedule_row row_of(struct execution_fixture *f)
{
    struct schedule_row row;

    assert_int_equal(
        schedule_read(f->execution.txn, FIXTURE_NAMESPACE_ID, slice_of_string("s"), &row),
        STATUS_OK);
    return row;
}

static void a_time_for_an_earlier_expression_is_ignored_from_level_4_on(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task task = in_its_lane("1");
    struct schedule_run first = {FIXTURE_NAMESPACE_ID, slice_of_string("s"), 0, 0, NINE_MS};
    struct operation plan = {.kind = OPERATION_SCHEDULES_RUN, .runs = {1, &first}};

    for (unsigned level = 3; level <= 4; level++) {
        f->execution.feature_level = level;
        assert_true(outcome_is_success(put(f, OPERATION_SCHEDULE_PUT, "0 9 * * *", &task)));
        plan.preconditions.if_match = (struct condition){CONDITION_TAGS, 1, {row_of(f).revision}};
        assert_int_equal(put(f, OPERATION_SCHEDULE_PATCH, "* * * * *", &task), OUTCOME_OK);
        assert_int_equal(execution_run(f, &plan), OUTCOME_NO_CONTENT);
        assert_int_equal(row_of(f).next_at_ms, level == 3 ? NINE_MS : 0);
    }
    plan.preconditions.if_match.tags[0] = row_of(f).revision;
    assert_int_equal(execution_run(f, &plan), OUTCOME_NO_CONTENT);
    assert_int_equal(row_of(f).next_at_ms, NINE_MS);
}

static void each_time_gives_one_task(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task task = in_its_lane("1");
    uint64_t revision;

    assert_int_equal(put(f, OPERATION_SCHEDULE_PUT, "* * * * *", &task), OUTCOME_CREATED);
    revision = row_of(f).revision;
    run(f, 0, 0, NINE_MS);
    assert_int_equal(execution_count(f, KEY_TASK), 0);
    run(f, NINE_MS, NINE_MS, LATER_MS);
    run(f, NINE_MS, NINE_MS, LATER_MS); /* Another leader has seen it too. */
    assert_false(f->took_revision);
    assert_int_equal(execution_count(f, KEY_TASK), 1);
    assert_int_equal(task_row_of(f, TASK_ID).status, TASK_QUEUED);
    assert_int_equal(row_of(f).next_at_ms, LATER_MS);
    assert_int_equal(row_of(f).last_at_ms, NINE_MS);
    assert_int_equal(row_of(f).revision, revision); /* Its ETag stays. */
    assert_int_equal(execution_count(f, KEY_SCHEDULE_DUE), 1);
}

static void one_task_at_most_waits(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task task = in_its_lane("1");

    (void)put(f, OPERATION_SCHEDULE_PUT, "* * * * *", &task);
    run(f, 0, 0, NINE_MS);
    for (uint64_t time_ms = NINE_MS; time_ms < NINE_MS + 600000; time_ms += 60000) {
        run(f, time_ms, time_ms, time_ms + 60000);
    }
    assert_int_equal(execution_count(f, KEY_TASK), 1);
}

static void the_same_timing_keeps_the_next_time(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task task = in_its_lane("1");
    struct new_task other = in_its_lane("2");

    (void)put(f, OPERATION_SCHEDULE_PUT, "* * * * *", &task);
    run(f, 0, 0, NINE_MS);
    assert_int_equal(put(f, OPERATION_SCHEDULE_PUT, "* * * * *", &other), OUTCOME_OK);
    assert_int_equal(row_of(f).next_at_ms, NINE_MS);
    assert_int_equal(put(f, OPERATION_SCHEDULE_PATCH, "0 * * * *", NULL), OUTCOME_OK);
    assert_int_equal(row_of(f).next_at_ms, 0);
    run(f, NINE_MS, NINE_MS, LATER_MS); /* The old one: too late. */
    assert_int_equal(execution_count(f, KEY_TASK), 0);
    run(f, 0, 0, LATER_MS);
    assert_int_equal(row_of(f).next_at_ms, LATER_MS);
}

static void a_paused_one_rests(void **state)
{
    struct execution_fixture *f = *state;
    struct operation pause = {.kind = OPERATION_SCHEDULE_PATCH,
                              .schedule = {.id = slice_of_string("s"), .has_paused = true}};
    struct operation removal = {.kind = OPERATION_SCHEDULE_DELETE,
                                .schedule = {.id = slice_of_string("s")}};
    struct new_task task = in_its_lane("1");

    assert_int_equal(execution_run(f, &pause), OUTCOME_NOT_FOUND);
    (void)put(f, OPERATION_SCHEDULE_PUT, "* * * * *", &task);
    run(f, 0, 0, NINE_MS);
    pause.schedule.is_paused = true;
    assert_int_equal(execution_run(f, &pause), OUTCOME_OK);
    assert_int_equal(execution_count(f, KEY_SCHEDULE_DUE), 0);
    run(f, 0, NINE_MS, LATER_MS);
    assert_int_equal(execution_count(f, KEY_TASK), 0);
    pause.schedule.is_paused = false;
    assert_int_equal(execution_run(f, &pause), OUTCOME_OK);
    assert_int_equal(row_of(f).next_at_ms, 0);
    assert_int_equal(execution_count(f, KEY_SCHEDULE_DUE), 1);
    assert_int_equal(execution_run(f, &removal), OUTCOME_NO_CONTENT);
    assert_int_equal(execution_run(f, &removal), OUTCOME_NOT_FOUND);
    assert_int_equal(execution_count(f, KEY_SCHEDULE_DUE), 0);
    run(f, 0, NINE_MS, LATER_MS);
    assert_int_equal(execution_count(f, KEY_TASK), 0);
}

static void a_put_keeps_the_pause_from_level_3_on(void **state)
{
    struct execution_fixture *f = *state;
    const struct operation pause = {
        .kind = OPERATION_SCHEDULE_PATCH,
        .schedule = {.id = slice_of_string("s"), .has_paused = true, .is_paused = true}};
    struct new_task task = in_its_lane("1");

    (void)put(f, OPERATION_SCHEDULE_PUT, "* * * * *", &task);
    for (unsigned level = FEATURE_LEVEL_KEPT_PAUSE - 1; level <= FEATURE_LEVEL; level++) {
        f->execution.feature_level = level;
        assert_int_equal(execution_run(f, &pause), OUTCOME_OK);
        assert_int_equal(put(f, OPERATION_SCHEDULE_PUT, "0 * * * *", &task), OUTCOME_OK);
        assert_int_equal(row_of(f).is_paused, level >= FEATURE_LEVEL_KEPT_PAUSE);
        assert_int_equal(execution_count(f, KEY_SCHEDULE_DUE), level < FEATURE_LEVEL_KEPT_PAUSE);
    }
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, execution_fixture_setup, execution_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_time_for_an_earlier_expression_is_ignored_from_level_4_on),
        TEST(each_time_gives_one_task),
        TEST(one_task_at_most_waits),
        TEST(the_same_timing_keeps_the_next_time),
        TEST(a_paused_one_rests),
        TEST(a_put_keeps_the_pause_from_level_3_on),
    };

    return cmocka_run_group_tests_name("schedules", tests, NULL, NULL);
}
