/* Commands and rows of agents, instances and tasks are read, and written as they were. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/schema/command.h"
#include "storage/schema/tasks/result.h"
#include "tests/lib/base/golden.h"

#define TEXT(literal) slice_of(literal, sizeof(literal) - 1)

/* Each field has a value of its own: what is read and written again as the same bytes was read into
 * the right fields. */
static void check_operation(const char *name, const char *ns, struct operation operation)
{
    const struct command command = {
        .ns = slice_of_string(ns), .n_operations = 1, .operations = &operation};
    struct buffer written = BUFFER_EMPTY;
    struct buffer again = BUFFER_EMPTY;
    struct command read;
    struct error error;

    command_encode(&command, &written);
    golden_check(name, buffer_slice(&written));
    assert_int_equal(command_decode(golden_sample(name), &read, &error), STATUS_OK);
    command_encode(&read, &again);
    assert_true(slice_equals(buffer_slice(&again), buffer_slice(&written)));
    command_close(&read);
    buffer_close(&written);
    buffer_close(&again);
}

static void operations_on_agents_and_instances(void **state)
{
    const struct agent_operation agent = {TEXT("a"), TEXT("{\"m\":\"1\"}"),  true, 1, false,
                                          2,         .has_max_starts = false};
    const struct agent_operation limited = {.id = TEXT("a"),
                                            .has_max_starts = true,
                                            .max_starts_per_minute = 4,
                                            .has_manual = true,
                                            .is_manual = true};
    const struct bulk_operation bulk = {TEXT("a"), BULK_PURGE, TASK_FAILED, true,
                                        TEXT("e"), 5,          6,           0};
    const struct agent_operation paused = {.id = TEXT("a"), .has_pause = true, .pause_ms = 3};
    const struct instance_operation instance = {TEXT("a"), TEXT("i"),    1,
                                                2000,      TEXT("ws:h"), TEXT("{\"m\":\"1\"}")};
    struct held_task held[] = {{TEXT("t1"), 2}, {TEXT("t2"), 3}};
    struct task_operation done[] = {{.id = TEXT("t3"), .epoch = 4, .value = TEXT("[1]")},
                                    {.id = TEXT("t4"), .epoch = 5}};
    uint64_t epochs[] = {4, 5};

    (void)state;
    check_operation("agent_put", "ns", (struct operation){OPERATION_AGENT_PUT, .agent = agent});
    check_operation("agent_patch", "ns",
                    (struct operation){OPERATION_AGENT_PATCH, .agent = paused});
    check_operation("agent_delete", "ns",
                    (struct operation){OPERATION_AGENT_DELETE, .agent = {.id = TEXT("a")}});
    check_operation("agent_retry", "ns",
                    (struct operation){OPERATION_AGENT_RETRY, .agent = {.id = TEXT("a")}});
    check_operation("agent_patch-limited", "ns",
                    (struct operation){OPERATION_AGENT_PATCH, .agent = limited});
    check_operation("agent_bulk", "ns", (struct operation){OPERATION_AGENT_BULK, .bulk = bulk});
    check_operation("agent_bulk-after_import", "ns",
                    (struct operation){OPERATION_AGENT_BULK, .bulk = {.agent_id = TEXT("a"),
                                                                      .status = TASK_FAILED,
                                                                      .from = 1,
                                                                      .imported_revision = 2}});
    check_operation("instance_register", "ns",
                    (struct operation){OPERATION_INSTANCE_REGISTER, .instance = instance});
    check_operation("instance_leave", "ns",
                    (struct operation){OPERATION_INSTANCE_LEAVE, .instance = instance});
    check_operation(
        "poll", "ns",
        (struct operation){OPERATION_POLL, .poll = {TEXT("a"), TEXT("i"), 6, 7, 2, held, 2, done}});
    check_operation("leases_end", "",
                    (struct operation){OPERATION_LEASES_END, .leases = {2, epochs, 6}});
}

static void operations_on_tasks(void **state)
{
    struct new_task tasks[] = {
        {TEXT("t1"), TEXT("a"), TEXT("type"), TEXT("s"), TEXT("user"), TEXT("lane"), TEXT("t0"),
         TEXT("{\"n\":1}"), WHEN_BUSY_INTERRUPT, 2, 3, 4, 5, 6, 7, 8, 9, .max_backoff_ms = 0},
        {.id = TEXT("t2"), .agent_id = TEXT("a"), .parallel = 1, .max_attempts = 1}};
    const struct task_operation task = {TEXT("t1"), 1,     TEXT("[1]"), TEXT("type"),   TEXT("no"),
                                        true,       false, 2,           .is_now = false};
    const struct task_operation delayed = {.id = TEXT("t1"), .has_delay = true, .delay_ms = 3};

    (void)state;
    check_operation("tasks_create", "ns",
                    (struct operation){OPERATION_TASKS_CREATE, .tasks = {2, tasks}});
    check_operation("task_progress", "ns",
                    (struct operation){OPERATION_TASK_PROGRESS, .task = task});
    check_operation("task_complete", "ns",
                    (struct operation){OPERATION_TASK_COMPLETE, .task = task});
    check_operation(
        "task_step", "ns",
        (struct operation){OPERATION_TASK_STEP,
                           .task = {TEXT("t1"), .name = TEXT("n"), .epoch = 1, .has_error = true,
                                    .error_type = TEXT("e"), .error_message = TEXT("m")}});
    check_operation(
        "task_suspend", "ns",
        (struct operation){OPERATION_TASK_SUSPEND,
                           .task = {TEXT("t1"), .name = TEXT("n"), .epoch = 1, .delay_ms = 2}});
    check_operation("task_suspend-children", "ns",
                    (struct operation){OPERATION_TASK_SUSPEND,
                                       .task = {TEXT("t1"), .name = TEXT("n"), .epoch = 1,
                                                .waits_for_children = true}});
    check_operation(
        "tasks_create-parent", "ns",
        (struct operation){
            OPERATION_TASKS_CREATE,
            .tasks = {1, &(struct new_task){TEXT("t1"), TEXT("a"), .parallel = 1, .max_attempts = 2,
                                            .max_backoff_ms = 3, .parent = TEXT("p")}}});
    check_operation(
        "task_signal", "ns",
        (struct operation){OPERATION_TASK_SIGNAL,
                           .task = {TEXT("t1"), .name = TEXT("n"), .value = TEXT("3")}});
    check_operation("task_fail", "ns", (struct operation){OPERATION_TASK_FAIL, .task = task});
    check_operation("task_release", "ns",
                    (struct operation){OPERATION_TASK_RELEASE, .task = delayed});
    check_operation("task_cancel", "ns",
                    (struct operation){OPERATION_TASK_CANCEL, .task = delayed});
    check_operation("task_retry", "ns", (struct operation){OPERATION_TASK_RETRY, .task = delayed});
    check_operation(
        "task_retry-now", "ns",
        (struct operation){OPERATION_TASK_RETRY, .task = {.id = TEXT("t1"), .is_now = true}});
}

static void a_task_with_a_longest_backoff(void **state)
{
    struct new_task task = {.id = TEXT("t1"),
                            .agent_id = TEXT("a"),
                            .when_busy = WHEN_BUSY_REJECT,
                            .parallel = 1,
                            .max_attempts = 2,
                            .max_backoff_ms = 4};

    (void)state;
    check_operation("tasks_create-max_backoff", "ns",
                    (struct operation){OPERATION_TASKS_CREATE, .tasks = {1, &task}});
}

static void operations_on_owners(void **state)
{
    const struct claim_operation claim = {TEXT("s"), TEXT("a"), TEXT("i"), 1, true, 2, 3};
    struct operation fenced = {OPERATION_TASK_CANCEL, .task = {.id = TEXT("t1")}};

    (void)state;
    check_operation("session_claim", "ns",
                    (struct operation){OPERATION_SESSION_CLAIM, .claim = claim});
    check_operation("session_release", "ns",
                    (struct operation){OPERATION_SESSION_RELEASE,
                                       .claim = {.session_id = TEXT("s"), .epoch = 4}});
    fenced.preconditions = (struct preconditions){
        .has_epoch = true, .epoch = 5, .task_id = TEXT("t0"), .task_epoch = 6};
    check_operation("fenced", "ns", fenced);
}

static void operations_on_schedules(void **state)
{
    const struct new_task task = {
        .id = TEXT("s"), .agent_id = TEXT("a"), .parallel = 1, .max_attempts = 1};
    struct schedule_run runs[] = {{1, TEXT("s"), 2, 3, 4}, {5, TEXT("t"), 0, 0, 6}};
    struct schedule_operation schedule = {
        .id = TEXT("s"), .cron = TEXT("@daily"), .time_zone = TEXT("UTC"), .has_paused = true};
    struct buffer encoded = BUFFER_EMPTY;

    (void)state;
    new_task_encode(&task, &encoded);
    schedule.task = buffer_slice(&encoded);
    check_operation("schedule_put", "ns",
                    (struct operation){OPERATION_SCHEDULE_PUT, .schedule = schedule});
    schedule.is_paused = true;
    check_operation("schedule_patch", "ns",
                    (struct operation){OPERATION_SCHEDULE_PATCH, .schedule = schedule});
    check_operation("schedule_delete", "ns",
                    (struct operation){OPERATION_SCHEDULE_DELETE, .schedule = {.id = TEXT("s")}});
    check_operation("schedules_run", "",
                    (struct operation){OPERATION_SCHEDULES_RUN, .runs = {2, runs}});
    buffer_close(&encoded);
}

#define DEFINE_CHECK(type)                                                                         \
    static void check_##type(const char *name, struct type row)                                    \
    {                                                                                              \
        struct buffer written = BUFFER_EMPTY;                                                      \
        struct buffer again = BUFFER_EMPTY;                                                        \
        struct type read;                                                                          \
                                                                                                   \
        type##_encode(&row, &written);                                                             \
        golden_check(name, buffer_slice(&written));                                                \
        assert_int_equal(type##_decode(golden_sample(name), &read), STATUS_OK);                    \
        type##_encode(&read, &again);                                                              \
        assert_true(slice_equals(buffer_slice(&again), buffer_slice(&written)));                   \
        buffer_close(&written);                                                                    \
        buffer_close(&again);                                                                      \
    }

DEFINE_CHECK(agent_row)
DEFINE_CHECK(agent_counts)
DEFINE_CHECK(instance_row)
DEFINE_CHECK(lease_row)
DEFINE_CHECK(task_row)
DEFINE_CHECK(lane_row)
DEFINE_CHECK(retried_row)
DEFINE_CHECK(attempt_row)
DEFINE_CHECK(step_row)
DEFINE_CHECK(bulk_row)
DEFINE_CHECK(claimed_row)
DEFINE_CHECK(schedule_row)

static struct task_row make_task(void)
{
    return (struct task_row){
        .id = TEXT("t1"),
        .object_id = 1,
        .agent_id = TEXT("a"),
        .agent_object_id = 2,
        .type = TEXT("type"),
        .session_id = TEXT("s"),
        .user_id = TEXT("user"),
        .lane = TEXT("lane"),
        .blocks = TEXT("t0"),
        .parallel = 3,
        .blocked_by = 4,
        .priority = 5,
        .status = TASK_CANCELLED,
        .attempt = 6,
        .max_attempts = 7,
        .backoff_ms = 8,
        .timeout_ms = 9,
        .retention_ms = 10,
        .epoch = 11,
        .holder = TEXT("i"),
        .holder_epoch = 12,
        .cancelled_at_ms = 13,
        .error_type = TEXT("error"),
        .error_message = TEXT("message"),
        .run_at_ms = 14,
        .created_at_ms = 15,
        .started_at_ms = 16,
        .ended_at_ms = 17,
        .revision = 18,
        .payload_bytes = 19,
        .progress_bytes = 20,
        .result_bytes = 21,
        .is_active = true,
        .was_ended = false,
        .place = PLACE_READY,
        .place_number = 22,
        .due_ms = 23,
    };
}

static void rows(void **state)
{
    (void)state;
    check_agent_row("agent_row",
                    (struct agent_row){TEXT("a"), 1, TEXT("{}"), 2, 3, 4, 5, 0, false});
    check_agent_counts("agent_counts", (struct agent_counts){1, 2, 3, 4, 5, 6, 7, 0, 0, 0, 0});
    check_agent_counts("agent_counts-taken",
                       (struct agent_counts){1, 2, 3, 4, 5, 6, 7, 8, 0, 0, 0});
    check_agent_counts("agent_counts-left", (struct agent_counts){1, 2, 3, 4, 5, 6, 7, 8, 9, 0, 0});
    check_agent_row("agent_row-limited",
                    (struct agent_row){TEXT("a"), 1, TEXT("{}"), 2, 3, 4, 5, 6, true});
    check_agent_counts("agent_counts-limited",
                       (struct agent_counts){1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11});
    check_task_row(
        "task_row-attempts",
        (struct task_row){.id = TEXT("t1"), .attempts_bytes = 1, .revision_before_bulk = 2});
    check_task_row("task_row-steps",
                   (struct task_row){
                       .id = TEXT("t1"), .steps = 1, .step_bytes = 2, .suspended_on = TEXT("w")});
    check_task_row(
        "task_row-children",
        (struct task_row){.id = TEXT("t1"), .parent = TEXT("p"), .children = 2, .is_parent = true});
    check_step_row("step_row",
                   (struct step_row){STEP_KIND_WAIT, STEP_TIMED_OUT, TEXT("w"), 1, TEXT("2"),
                                     TEXT("error"), TEXT("message"), 3, 4, 5});
    check_attempt_row("attempt_row",
                      (struct attempt_row){1, TEXT("i"), 2, 3, TEXT("error"), TEXT("message")});
    check_bulk_row("bulk_row", (struct bulk_row){TEXT("a"), BULK_PURGE, TASK_FAILED, 4, 5, 0});
    check_bulk_row("bulk_row_after_import",
                   (struct bulk_row){TEXT("a"), BULK_PURGE, TASK_FAILED, 4, 5, 6});
    check_instance_row("instance_row", (struct instance_row){TEXT("i"), TEXT("a"), 1, 2,
                                                             TEXT("ws:h"), TEXT("{}"), 3, 4});
    check_lease_row("lease_row", (struct lease_row){1, TEXT("a"), TEXT("i"), 2});
    check_task_row("task_row", make_task());
    check_task_row("task_row-max_backoff",
                   (struct task_row){.id = TEXT("t1"), .max_backoff_ms = 1});
    check_lane_row("lane_row", (struct lane_row){1, 2, 3, 4, TEXT("t1"), 0});
    check_lane_row("lane_row-advanced", (struct lane_row){1, 2, 3, 4, TEXT("t1"), 5});
    check_retried_row("retried_row", (struct retried_row){1, true});
    check_claimed_row("claimed_row", (struct claimed_row){1});
    check_schedule_row("schedule_row",
                       (struct schedule_row){TEXT("s"), TEXT("@daily"), TEXT("UTC"), TEXT("task"),
                                             true, 1, 2, 3, 4, false});
}

static void lists_of_results(void **state)
{
    const struct polled polled[] = {
        {POLLED_CANCELLED, .id = TEXT("t0")},
        {POLLED_TASK, TEXT("t1"), make_task(), TEXT("{\"n\":1}"), TEXT("[2]")},
    };
    const struct created_task created = {true, make_task()};
    struct buffer list = BUFFER_EMPTY;
    struct created_task task;
    struct polled read;
    struct slice walk;

    (void)state;
    polled_add(&list, &polled[0]);
    polled_add(&list, &polled[1]);
    golden_check("polled", buffer_slice(&list));
    walk = golden_sample("polled");
    assert_true(polled_next(&walk, &read));
    assert_int_equal(read.kind, POLLED_CANCELLED);
    assert_true(polled_next(&walk, &read));
    assert_true(slice_equals_string(read.progress, "[2]"));
    assert_false(polled_next(&walk, &read));
    assert_int_equal(walk.size, 0);

    buffer_clear(&list);
    created_add(&list, &created);
    golden_check("created", buffer_slice(&list));
    walk = golden_sample("created");
    assert_true(created_next(&walk, &task));
    assert_true(task.is_duplicate);
    assert_int_equal(task.row.due_ms, 23);
    assert_int_equal(walk.size, 0);
    buffer_close(&list);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(operations_on_agents_and_instances),
        cmocka_unit_test(operations_on_tasks),
        cmocka_unit_test(a_task_with_a_longest_backoff),
        cmocka_unit_test(operations_on_owners),
        cmocka_unit_test(operations_on_schedules),
        cmocka_unit_test(rows),
        cmocka_unit_test(lists_of_results),
    };

    golden_open("tasks.txt");
    return cmocka_run_group_tests(tests, NULL, NULL) + golden_close();
}
