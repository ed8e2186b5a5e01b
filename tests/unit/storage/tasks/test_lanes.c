/* Tasks that must not run side by side, and who comes first. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/schema/old_levels.h"
#include "storage/tasks/task.h"
#include "tests/lib/storage/task_fixture.h"

#define HOUR_MS 3600000ull

static void a_delayed_task_holds_up_nobody(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    struct new_task later = task_in_lane("later", "s");
    struct hands hands = {0};

    later.delay_ms = 6 * HOUR_MS;
    create_task(f, later);
    create_task(f, task_in_lane("now", "s"));
    (void)worker_take(f, "i", epoch, &hands, "now");
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "now", hands_epoch(&hands, "now")),
                     OUTCOME_OK);
    hands_drop(&hands, "now");
    task_wait_ms(f, 6 * HOUR_MS - 1);
    assert_int_equal(worker_take(f, "i", epoch, &hands, NULL), 0);
    task_wait_ms(f, 1);
    (void)worker_take(f, "i", epoch, &hands, "later");
}

/* Create @n tasks in one lane, a request's worth at a time. */
static void create_crowd(struct execution_fixture *f, unsigned n)
{
    char ids[LIMIT_CREATED_TASKS][16];
    struct new_task tasks[LIMIT_CREATED_TASKS];

    for (unsigned done = 0; done < n;) {
        unsigned size = n - done < LIMIT_CREATED_TASKS ? n - done : LIMIT_CREATED_TASKS;

        for (unsigned i = 0; i < size; i++) {
            (void)snprintf(ids[i], sizeof ids[i], "many%u", done + i);
            tasks[i] = task_in_lane(ids[i], "crowd");
        }
        assert_int_equal(create_tasks(f, tasks, size), OUTCOME_CREATED);
        done += size;
    }
}

static void a_crowd_of_one_user_does_not_keep_others_waiting(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    struct hands hands = {0};

    create_crowd(f, 10000);
    f->now_ms++;
    create_task(f, task_in_lane("one", "other"));
    (void)worker_take(f, "i", epoch, &hands, "many0");
    (void)worker_take(f, "i", epoch, &hands, "one");
}

static void priority_counts_like_waiting(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    struct new_task urgent = task_new("urgent");
    struct hands hands = {0};

    create_task(f, task_new("old"));
    f->now_ms += 8 * HOUR_MS;
    urgent.priority = 9;
    create_task(f, urgent);
    (void)worker_take(f, "i", epoch, &hands, "urgent");
    f->now_ms += HOUR_MS + 1;
    urgent.id = slice_of_string("late");
    create_task(f, urgent);
    (void)worker_take(f, "i", epoch, &hands, "old");
}

/* A worker that has just enough time for the urgent ones: there is always one. */
static void a_flood_of_urgent_tasks_holds_up_others_for_nine_hours(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    uint64_t end_ms = f->now_ms + 9 * HOUR_MS;
    struct new_task another = task_new("another");
    struct hands hands = {0};
    char id[16];

    create_task(f, task_new("patient"));
    for (unsigned i = 0; f->now_ms < end_ms; i++) {
        struct new_task urgent;

        (void)snprintf(id, sizeof id, "urgent%u", i);
        urgent = task_new(id);
        urgent.priority = 9;
        create_task(f, urgent);
        (void)worker_take(f, "i", epoch, &hands, id);
        assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, id, hands_epoch(&hands, id)),
                         OUTCOME_OK);
        hands_drop(&hands, id);
        f->now_ms += 60000;
    }
    another.priority = 9;
    create_task(f, another);
    (void)worker_take(f, "i", epoch, &hands, "patient");
}

/* Create a task in the lane "s" that has its own number as payload. Gives the outcome, and tells
 * which task there is now. */
static enum outcome send_newest(struct execution_fixture *f, unsigned number,
                                enum when_busy when_busy, char now[32])
{
    char payload[16];
    char id[16];
    struct new_task task;
    struct created_task created;
    struct slice walk;
    enum outcome outcome;

    (void)snprintf(id, sizeof id, "r%u", number);
    (void)snprintf(payload, sizeof payload, "%u", number);
    task = task_in_lane(id, "s");
    task.payload = slice_of_string(payload);
    task.when_busy = when_busy;
    outcome = create_tasks(f, &task, 1);
    walk = f->result.row;
    assert_true(created_next(&walk, &created));
    assert_int_equal(created.is_duplicate, outcome == OUTCOME_OK);
    (void)snprintf(now, 32, "%.*s", (int)created.row.id.size, (const char *)created.row.id.data);
    return outcome;
}

static void expect_payload(struct execution_fixture *f, const char *id, const char *payload)
{
    struct task_row row = task_row_of(f, id);
    struct slice text;

    assert_int_equal(task_read_text(f->execution.txn, &row, TASK_PAYLOAD, &text), STATUS_OK);
    assert_true(slice_equals_string(text, payload));
}

static void the_newest_content_replaces_what_waits(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    struct hands hands = {0};
    char now[32];

    create_task(f, task_in_lane("first", "s"));
    (void)worker_take(f, "i", epoch, &hands, "first");
    for (unsigned i = 0; i < 50; i++) {
        assert_int_equal(send_newest(f, i, WHEN_BUSY_REPLACE, now),
                         i == 0 ? OUTCOME_CREATED : OUTCOME_OK);
        assert_string_equal(now, "r0");
    }
    assert_int_equal(execution_count(f, KEY_TASK), 2);
    expect_payload(f, "r0", "49");

    (void)worker_take(f, "i", epoch, &hands, NULL);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "first", hands_epoch(&hands, "first")),
                     OUTCOME_OK);
    hands_drop(&hands, "first");
    (void)worker_take(f, "i", epoch, &hands, "r0");
    assert_int_equal(send_newest(f, 50, WHEN_BUSY_REPLACE, now), OUTCOME_CREATED); /* Too late. */
}

static void an_interrupted_lane_goes_on_when_its_worker_has_stopped(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    struct hands hands = {0};
    struct polled_ids polled;
    uint64_t of_old;
    char now[32];

    create_task(f, task_in_lane("old", "s"));
    of_old = worker_take(f, "i", epoch, &hands, "old");
    for (unsigned i = 0; i < 3; i++) {
        (void)send_newest(f, i, WHEN_BUSY_INTERRUPT, now);
        assert_string_equal(now, "r0");
    }
    assert_int_equal(worker_poll(f, "i", epoch, &hands, 1, false, &polled), OUTCOME_OK);
    assert_int_equal(polled.n_tasks, 0);
    assert_string_equal(polled.stops[0], "old");
    assert_int_equal(task_step(f, OPERATION_TASK_FAIL, "old", of_old), OUTCOME_OK);
    assert_int_equal(task_row_of(f, "old").status, TASK_CANCELLED);
    (void)worker_take(f, "i", epoch, &hands, "r0");
    expect_payload(f, "r0", "2");
}

static void a_busy_lane_may_refuse(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task tasks[] = {task_new("unrelated"), task_in_lane("second", "s")};

    create_task(f, task_in_lane("first", "s"));
    tasks[1].when_busy = WHEN_BUSY_REJECT;
    assert_int_equal(create_tasks(f, tasks, 2), OUTCOME_BUSY);
    assert_true(slice_equals_string(f->result.text, "first"));
    assert_int_equal(execution_count(f, KEY_TASK), 1); /* All or nothing. */
}

static void a_task_that_was_cancelled_is_not_the_newest_of_its_lane(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task refused = task_in_lane("refused", "s");
    char now[32];

    create_task(f, task_in_lane("first", "s"));
    create_task(f, task_in_lane("second", "s"));
    create_task(f, task_in_lane("third", "s"));
    assert_int_equal(task_step(f, OPERATION_TASK_CANCEL, "third", 0), OUTCOME_OK);

    refused.when_busy = WHEN_BUSY_REJECT;
    assert_int_equal(create_tasks(f, &refused, 1), OUTCOME_BUSY);
    assert_true(slice_equals_string(f->result.text, "second"));
    assert_int_equal(send_newest(f, 1, WHEN_BUSY_REPLACE, now), OUTCOME_OK);
    assert_string_equal(now, "second");
    assert_int_equal(task_step(f, OPERATION_TASK_CANCEL, "second", 0), OUTCOME_OK);
    assert_int_equal(create_tasks(f, &refused, 1), OUTCOME_BUSY);
    assert_true(slice_equals_string(f->result.text, "first"));
}

/* The newest task of lane "s" is removed, and a task of another lane gets its id. */
static void a_task_with_the_id_of_the_newest_is_not_replaced(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task first = task_in_lane("first", "s");
    struct new_task second = task_in_lane("second", "s");
    char now[32];

    f->execution.feature_level = FEATURE_LEVEL_LANE_NEWEST;
    first.delay_ms = 60000; /* It keeps the lane, but is not found in it. */
    second.retention_ms = 0;
    create_task(f, first);
    create_task(f, second);
    assert_int_equal(task_step(f, OPERATION_TASK_CANCEL, "second", 0), OUTCOME_OK);
    task_wait_ms(f, 1000);
    create_task(f, task_in_lane("second", "other"));

    assert_int_equal(send_newest(f, 1, WHEN_BUSY_REPLACE, now), OUTCOME_CREATED);
    expect_payload(f, "r1", "1");
}

/* A worker gets the tasks with these one-letter ids in this order, and completes each. */
static void run_in_order(struct execution_fixture *f, const char *letters)
{
    uint64_t epoch = worker_register(f, "i");

    for (const char *letter = letters; *letter != '\0'; letter++) {
        const char id[] = {*letter, '\0'};
        struct hands hands = {0};
        uint64_t task_epoch = worker_take(f, "i", epoch, &hands, id);

        assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, id, task_epoch), OUTCOME_OK);
    }
    tasks_check_records(f);
}

/* Task "b" waits behind "a". It has never started, so its epoch is 0. */
static void release_a_waiting_task(struct execution_fixture *f, unsigned feature_level)
{
    f->execution.feature_level = feature_level;
    create_task(f, task_in_lane("a", "s"));
    create_task(f, task_in_lane("b", "s"));
    assert_int_equal(task_step(f, OPERATION_TASK_RELEASE, "b", 0), OUTCOME_OK);
}

static void a_waiting_task_that_is_released_keeps_its_place(void **state)
{
    struct execution_fixture *f = *state;

    release_a_waiting_task(f, FEATURE_LEVEL_LANE_PLACES);
    create_task(f, task_in_lane("c", "s"));

    run_in_order(f, "abc");
}

static void a_task_that_is_replaced_within_a_join_keeps_its_place(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task tasks[] = {task_new("j"), task_in_lane("a", "s"), task_in_lane("b", "s"),
                               task_in_lane("replacement", "s"), task_in_lane("c", "s")};

    f->execution.feature_level = FEATURE_LEVEL_LANE_PLACES;
    tasks[3].when_busy = WHEN_BUSY_REPLACE;
    tasks[4].blocks = tasks[0].id;
    assert_int_equal(create_tasks(f, tasks, sizeof tasks / sizeof *tasks), OUTCOME_CREATED);

    run_in_order(f, "abcj");
}

static void a_place_that_was_taken_at_an_earlier_level_is_skipped(void **state)
{
    struct execution_fixture *f = *state;

    release_a_waiting_task(f, FEATURE_LEVEL_LANE_PLACES - 1);
    assert_int_equal(task_row_of(f, "b").place_number, 1); /* As released programs execute it. */
    f->execution.feature_level = FEATURE_LEVEL_LANE_PLACES;
    create_task(f, task_in_lane("c", "s"));

    run_in_order(f, "abc");
}

static void a_place_that_was_passed_at_an_earlier_level_is_skipped(void **state)
{
    struct execution_fixture *f = *state;

    release_a_waiting_task(f, FEATURE_LEVEL_LANE_PLACES - 1);
    assert_int_equal(task_step(f, OPERATION_TASK_CANCEL, "a", 0), OUTCOME_OK);
    f->execution.feature_level = FEATURE_LEVEL_LANE_PLACES;
    create_task(f, task_in_lane("c", "s"));

    run_in_order(f, "bc");
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, execution_fixture_setup, execution_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_delayed_task_holds_up_nobody),
        TEST(a_crowd_of_one_user_does_not_keep_others_waiting),
        TEST(priority_counts_like_waiting),
        TEST(a_flood_of_urgent_tasks_holds_up_others_for_nine_hours),
        TEST(the_newest_content_replaces_what_waits),
        TEST(an_interrupted_lane_goes_on_when_its_worker_has_stopped),
        TEST(a_busy_lane_may_refuse),
        TEST(a_task_that_was_cancelled_is_not_the_newest_of_its_lane),
        TEST(a_task_with_the_id_of_the_newest_is_not_replaced),
        TEST(a_waiting_task_that_is_released_keeps_its_place),
        TEST(a_task_that_is_replaced_within_a_join_keeps_its_place),
        TEST(a_place_that_was_taken_at_an_earlier_level_is_skipped),
        TEST(a_place_that_was_passed_at_an_earlier_level_is_skipped),
    };

    return cmocka_run_group_tests_name("lanes", tests, NULL, NULL);
}
