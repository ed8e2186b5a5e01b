/* Child tasks: the parent's count, waking, retention, and what follows the parent's end. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/schema/old_levels.h"
#include "storage/tasks/task.h"
#include "tests/lib/storage/task_fixture.h"

#define SETTLE_MS 10U
#define HOUR_MS   3600000U
#define DAY_MS    (24ULL * HOUR_MS)

struct worker {
    struct execution_fixture *f;
    uint64_t epoch;
    struct hands hands;
};

static struct new_task child_of(const char *parent, const char *id)
{
    struct new_task child = task_new(id);

    child.parent = slice_of_string(parent);
    child.retention_ms = 0;
    return child;
}

/* They are named c0, c1, and so on. */
static void create_children(struct execution_fixture *f, const char *parent, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        char id[16];

        (void)snprintf(id, sizeof id, "c%u", i);
        create_task(f, child_of(parent, id));
    }
}

static void take(struct worker *w, const char *id)
{
    (void)worker_take(w->f, "i", w->epoch, &w->hands, id);
}

/* The worker holds the task "p", which is in a lane. */
static void begin(void **state, struct worker *w)
{
    *w = (struct worker){.f = *state};
    w->f->execution.feature_level = 5;
    w->epoch = worker_register(w->f, "i");
    create_task(w->f, task_in_lane("p", "l"));
    take(w, "p");
}

static void act(struct worker *w, enum operation_kind kind, const char *id)
{
    assert_int_equal(task_step(w->f, kind, id, hands_epoch(&w->hands, id)), OUTCOME_OK);
    hands_drop(&w->hands, id);
}

static void suspend(struct worker *w)
{
    const struct operation operation = {.kind = OPERATION_TASK_SUSPEND,
                                        .task = {.id = slice_of_string("p"),
                                                 .epoch = hands_epoch(&w->hands, "p"),
                                                 .name = slice_of_string("w"),
                                                 .delay_ms = HOUR_MS,
                                                 .waits_for_children = true}};

    assert_int_equal(execution_run(w->f, &operation), OUTCOME_OK);
    hands_drop(&w->hands, "p");
}

/* Maintenance continues with a parent's children in the next millisecond. */
static void settle(struct execution_fixture *f)
{
    for (unsigned i = 0; i < SETTLE_MS; i++) {
        task_wait_ms(f, 1);
    }
}

static void assert_ended(struct execution_fixture *f, const char *id, enum task_status status,
                         const char *error_type)
{
    struct task_row row = task_row_of(f, id);

    assert_int_equal(row.status, status);
    assert_true(slice_equals_string(row.error_type, error_type));
}

static void the_last_child_wakes_its_parent_which_keeps_its_lane(void **state)
{
    struct worker w;

    begin(state, &w);
    create_children(w.f, "p", 2);
    create_task(w.f, task_in_lane("next", "l"));
    suspend(&w);
    take(&w, "c0");
    take(&w, "c1");
    act(&w, OPERATION_TASK_COMPLETE, "c0");
    assert_int_equal(task_row_of(w.f, "p").children, 1);
    take(&w, NULL);

    act(&w, OPERATION_TASK_COMPLETE, "c1");
    assert_false(task_row_of(w.f, "p").waits_for_children);
    take(&w, "p");
    suspend(&w); /* No child is unfinished, so it is due at once. */
    take(&w, "p");
    assert_int_equal(task_row_of(w.f, "p").attempt, 1);
    tasks_check_records(w.f);
}

static void a_retried_child_counts_again_and_never_blocks(void **state)
{
    struct worker w;

    begin(state, &w);
    create_children(w.f, "p", 1);
    suspend(&w);
    act(&w, OPERATION_TASK_CANCEL, "c0");
    act(&w, OPERATION_TASK_RETRY, "c0");
    assert_int_equal(task_row_of(w.f, "p").children, 1);
    take(&w, "p");
    suspend(&w);
    take(&w, "c0");
    take(&w, NULL);
    task_wait_ms(w.f, HOUR_MS); /* The deadline also wakes it. */
    take(&w, "p");
    act(&w, OPERATION_TASK_COMPLETE, "c0");
    assert_int_equal(task_row_of(w.f, "p").status, TASK_RUNNING);
    tasks_check_records(w.f);
}

static void a_parent_must_exist_and_be_unfinished(void **state)
{
    struct new_task tasks[] = {child_of("p", "a"), task_new("q"), child_of("q", "b"),
                               child_of("p", "a"), child_of("p", "c")};
    struct new_task own = child_of("self", "self");
    struct worker w;

    begin(state, &w);
    assert_int_equal(create_tasks(w.f, tasks, 5), OUTCOME_CREATED);
    assert_int_equal(task_row_of(w.f, "p").children, 2);
    assert_int_equal(task_row_of(w.f, "q").children, 1);
    assert_int_equal(create_tasks(w.f, &own, 1), OUTCOME_INVALID_FIELD);
    assert_true(slice_equals_string(w.f->result.text, "/tasks/0/parent"));
    act(&w, OPERATION_TASK_COMPLETE, "p");
    own.parent = slice_of_string("p");
    assert_int_equal(create_tasks(w.f, &own, 1), OUTCOME_TASK_FINISHED);
}

static void children_are_kept_as_long_as_their_parent(void **state)
{
    const struct operation purge = {.kind = OPERATION_AGENT_BULK,
                                    .bulk = {.agent_id = slice_of_string(TASK_AGENT),
                                             .action = BULK_PURGE,
                                             .status = TASK_CANCELLED,
                                             .max_revision = UINT64_MAX}};
    struct worker w;

    begin(state, &w);
    create_children(w.f, "p", 100);
    act(&w, OPERATION_TASK_COMPLETE, "p");
    settle(w.f);
    assert_int_equal(execution_run(w.f, &purge), OUTCOME_OK);
    task_wait_ms(w.f, DAY_MS - SETTLE_MS - 1);
    assert_int_equal(execution_count(w.f, KEY_TASK), 101);
    tasks_check_records(w.f);

    settle(w.f);
    assert_int_equal(execution_count(w.f, KEY_TASK), 0);
    assert_int_equal(execution_count(w.f, KEY_TASK_INDEX), 0);
}

static void cancelling_reaches_grandchildren(void **state)
{
    struct worker w;

    begin(state, &w);
    create_children(w.f, "p", 1);
    create_task(w.f, child_of("c0", "g"));
    suspend(&w);
    act(&w, OPERATION_TASK_CANCEL, "p");
    settle(w.f);
    assert_ended(w.f, "c0", TASK_CANCELLED, TASK_ERROR_PARENT_ENDED);
    assert_ended(w.f, "g", TASK_CANCELLED, TASK_ERROR_PARENT_ENDED);
    assert_int_equal(task_row_of(w.f, "p").children, 0);
    act(&w, OPERATION_TASK_RETRY, "c0");
    assert_ended(w.f, "c0", TASK_QUEUED, "");
    tasks_check_records(w.f);
}

static void only_success_replaces_the_error_of_a_running_child(void **state)
{
    struct worker w;

    begin(state, &w);
    create_children(w.f, "p", 3);
    take(&w, "c0");
    take(&w, "c1");
    take(&w, "c2");
    act(&w, OPERATION_TASK_COMPLETE, "p");
    task_wait_ms(w.f, 1);
    assert_int_equal(task_row_of(w.f, "p").children, 3);
    act(&w, OPERATION_TASK_FAIL, "c0");
    act(&w, OPERATION_TASK_COMPLETE, "c1");
    worker_end_lease(w.f, w.epoch);
    task_wait_ms(w.f, 1);
    assert_ended(w.f, "c0", TASK_CANCELLED, TASK_ERROR_PARENT_ENDED);
    assert_ended(w.f, "c1", TASK_SUCCEEDED, "");
    assert_ended(w.f, "c2", TASK_CANCELLED, TASK_ERROR_PARENT_ENDED);
    tasks_check_records(w.f);
}

static void cancelling_is_bounded_and_stops_when_the_parent_is_retried(void **state)
{
    struct worker w;
    uint64_t left;

    begin(state, &w);
    create_children(w.f, "p", 100);
    suspend(&w);
    act(&w, OPERATION_TASK_CANCEL, "p");
    w.f->now_ms++;
    (void)execution_maintain(w.f, 40);
    left = task_row_of(w.f, "p").children;
    assert_in_range(left, 90, 99);
    act(&w, OPERATION_TASK_RETRY, "p");
    settle(w.f);
    assert_int_equal(task_row_of(w.f, "p").children, left);
    assert_int_equal(agent_counts_of(w.f).queued, left + 1);
    tasks_check_records(w.f);
}

static void a_task_with_a_reused_id_is_not_the_parent(void **state)
{
    struct new_task first = task_new("q");
    struct worker w;

    begin(state, &w);
    first.retention_ms = 0;
    create_task(w.f, first);
    create_children(w.f, "q", 2);
    act(&w, OPERATION_TASK_CANCEL, "c0");
    act(&w, OPERATION_TASK_CANCEL, "q");
    task_wait_ms(w.f, 0);
    create_task(w.f, task_new("q"));
    create_task(w.f, child_of("q", "new"));
    settle(w.f);
    assert_int_equal(task_row_of(w.f, "q").children, 1);
    assert_int_equal(task_row_of(w.f, "new").status, TASK_QUEUED);
    assert_int_equal(execution_count(w.f, KEY_TASK), 3);
    tasks_check_records(w.f);
}

static void a_task_has_more_records_from_level_5(void **state)
{
    char name[16];
    struct operation signal = {.kind = OPERATION_TASK_SIGNAL, .task.id = slice_of_string("p")};
    struct worker w;

    begin(state, &w);
    for (unsigned i = 0; i <= FEATURE_FEW_STEPS; i++) {
        w.f->execution.feature_level = FEATURE_LEVEL_MANY_STEPS - 1;
        (void)snprintf(name, sizeof name, "%u", i);
        signal.task.name = slice_of_string(name);
        assert_int_equal(execution_run(w.f, &signal),
                         i < FEATURE_FEW_STEPS ? OUTCOME_CREATED : OUTCOME_STEPS_FULL);
    }
    w.f->execution.feature_level = FEATURE_LEVEL_MANY_STEPS;
    assert_int_equal(execution_run(w.f, &signal), OUTCOME_CREATED);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, execution_fixture_setup, execution_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_last_child_wakes_its_parent_which_keeps_its_lane),
        TEST(a_retried_child_counts_again_and_never_blocks),
        TEST(a_parent_must_exist_and_be_unfinished),
        TEST(children_are_kept_as_long_as_their_parent),
        TEST(cancelling_reaches_grandchildren),
        TEST(only_success_replaces_the_error_of_a_running_child),
        TEST(cancelling_is_bounded_and_stops_when_the_parent_is_retried),
        TEST(a_task_with_a_reused_id_is_not_the_parent),
        TEST(a_task_has_more_records_from_level_5),
    };

    return cmocka_run_group_tests_name("children", tests, NULL, NULL);
}
