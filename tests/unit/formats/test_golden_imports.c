/* Commands, records and rows of imports are read, and written as they were. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/schema/import/record.h"
#include "storage/schema/import/rows.h"
#include "tests/lib/base/golden.h"

#define TEXT(literal) slice_of(literal, sizeof(literal) - 1)

/* Each field has a value of its own: what is read and written again as the same bytes was read into
 * the right fields. */
static void check_record(const char *name, struct import_record record)
{
    struct buffer written = BUFFER_EMPTY;
    struct slice walk;

    import_record_encode(&record, &written);
    golden_check(name, buffer_slice(&written));
    walk = golden_sample(name);
    assert_int_equal(import_record_decode(&walk, &record), STATUS_OK);
    assert_int_equal(walk.size, 0);
    buffer_clear(&written);
    import_record_encode(&record, &written);
    golden_check(name, buffer_slice(&written));
    buffer_close(&written);
}

static void records_of_sessions(void **state)
{
    const struct session_row session = {
        .id = TEXT("s"),
        .agent_id = TEXT("a"),
        .user_id = TEXT("u"),
        .status = SESSION_CLOSED,
        .metadata = TEXT("{\"m\":\"1\"}"),
        .state = TEXT("{\"s\":1}"),
        .ttl_ms = 3,
        .sliding = false,
        .write_policy = WRITE_POLICY_OWNER,
        .updated_revision = 4,
        .last_seq = 5,
        .next_seq = 6,
        .numbers_above = 7,
        .created_at_ms = 8,
        .updated_at_ms = 9,
        .expires_at_ms = 10,
    };
    const struct import_event event = {
        TEXT("s"), {1, TEXT("e"), TEXT("t"), TEXT("z"), 2, .prev_seq = 3}, 4, {5, 6}};
    const struct import_event_id id = {TEXT("s"), TEXT("e"), 2, 1, 3, false, true, {4, 5}};

    (void)state;
    check_record("session", (struct import_record){IMPORT_SESSION, 11, .session = session});
    check_record("event", (struct import_record){IMPORT_EVENT, .event = event});
    check_record("event_id", (struct import_record){IMPORT_EVENT_ID, .event_id = id});
    check_record("deleted_session",
                 (struct import_record){IMPORT_DELETED_SESSION,
                                        .deleted_session = {TEXT("s"), 1, 2, TEXT("token")}});
}

static void records_of_values(void **state)
{
    const struct item_row item = {TEXT("k"), 0, CONTENT_BYTES, TEXT("a/b"), 0, TEXT("u"), 2, 3,
                                  4,         5, TEXT("v")};
    const struct erasure_row erasure = {1, TEXT("u"), .requested_at_ms = 2, 3, 4, 5, 6, 7};

    (void)state;
    check_record("item", (struct import_record){IMPORT_ITEM, 6, .item = item});
    check_record("erasure", (struct import_record){IMPORT_ERASURE, .erasure = erasure});
    check_record("answer",
                 (struct import_record){IMPORT_ANSWER, .answer = {TEXT("k"), 1, TEXT("stored")}});
}

static void records_of_tasks(void **state)
{
    const struct agent_row agent = {TEXT("a"), 0, TEXT("{}"), 1, 2, 0, 3, 4, true};
    const struct task_row task = {
        .id = TEXT("t"),
        .agent_id = TEXT("a"),
        .type = TEXT("y"),
        .session_id = TEXT("s"),
        .user_id = TEXT("u"),
        .lane = TEXT("l"),
        .blocks = TEXT("b"),
        .parallel = 2,
        .priority = 3,
        .status = TASK_RUNNING,
        .attempt = 4,
        .max_attempts = 5,
        .backoff_ms = 6,
        .max_backoff_ms = 7,
        .timeout_ms = 8,
        .retention_ms = 9,
        .holder = TEXT("w"),
        .cancelled_at_ms = 10,
        .error_type = TEXT("e"),
        .error_message = TEXT("m"),
        .run_at_ms = 11,
        .created_at_ms = 12,
        .started_at_ms = 13,
        .ended_at_ms = 14,
    };
    const struct new_task given = {
        .id = TEXT("t"), .agent_id = TEXT("a"), .parallel = 1, .max_attempts = 2};
    struct buffer template = BUFFER_EMPTY;

    (void)state;
    new_task_encode(&given, &template);
    check_record("agent", (struct import_record){IMPORT_AGENT, .agent = agent});
    check_record("task", (struct import_record){IMPORT_TASK,
                                                .task = {task, {TEXT("1"), TEXT("2"), TEXT("3")}}});
    check_record("task-child",
                 (struct import_record){IMPORT_TASK, .task.row = {.id = TEXT("t"),
                                                                  .agent_id = TEXT("a"),
                                                                  .parallel = 1,
                                                                  .max_attempts = 2,
                                                                  .suspended_on = TEXT("w"),
                                                                  .parent = TEXT("p"),
                                                                  .waits_for_children = true}});
    check_record(
        "step", (struct import_record){IMPORT_STEP, .step = {TEXT("t"),
                                                             {STEP_KIND_WAIT, STEP_DONE, TEXT("w"),
                                                              1, TEXT("2"), .until_ms = 3, 4, 5}}});
    check_record("schedule", (struct import_record){
                                 IMPORT_SCHEDULE, .schedule = {TEXT("s"), TEXT("@daily"),
                                                               TEXT("UTC"), buffer_slice(&template),
                                                               true, 2, 3, .created_at_ms = 4}});
    buffer_close(&template);
}

static void check_command(const char *name, struct operation operation)
{
    struct command command = {.ns =
                                  operation.kind == OPERATION_IMPORT_BEGIN ? TEXT("") : TEXT("ns"),
                              .n_operations = 1,
                              .operations = &operation};
    struct buffer written = BUFFER_EMPTY;
    struct error error;

    command_encode(&command, &written);
    golden_check(name, buffer_slice(&written));
    assert_int_equal(command_decode(golden_sample(name), &command, &error), STATUS_OK);
    buffer_clear(&written);
    command_encode(&command, &written);
    golden_check(name, buffer_slice(&written));
    command_close(&command);
    buffer_close(&written);
}

static void commands(void **state)
{
    struct import_begin_operation begin = {TEXT("ns"), IMPORT_MERGE, true, false, true, false, 3, 4,
                                           TEXT("{}"), {5, 6, 7, 8}};

    (void)state;
    check_command("import_begin",
                  (struct operation){OPERATION_IMPORT_BEGIN, .import_begin = begin});
    begin.is_paused = false;
    begin.with_erased = true;
    check_command("import_begin-with_erased",
                  (struct operation){OPERATION_IMPORT_BEGIN, .import_begin = begin});
    begin.is_read_only = true;
    check_command("import_begin-read_only",
                  (struct operation){OPERATION_IMPORT_BEGIN, .import_begin = begin});
    check_command("import_put", (struct operation){OPERATION_IMPORT_PUT,
                                                   .import = {1, 2, golden_sample("item")}});
    check_command("import_end", (struct operation){OPERATION_IMPORT_END, .import = {.id = 1}});
    check_command("import_discard",
                  (struct operation){OPERATION_IMPORT_DISCARD, .import = {.id = 1}});
}

#define CHECK_ROW(name, sample, row)                                                               \
    do {                                                                                           \
        struct buffer written = BUFFER_EMPTY;                                                      \
        struct name read;                                                                          \
                                                                                                   \
        name##_encode(row, &written);                                                              \
        golden_check(sample, buffer_slice(&written));                                              \
        assert_int_equal(name##_decode(golden_sample(sample), &read), STATUS_OK);                  \
        buffer_clear(&written);                                                                    \
        name##_encode(&read, &written);                                                            \
        golden_check(sample, buffer_slice(&written));                                              \
        buffer_close(&written);                                                                    \
    } while (0)

static void rows(void **state)
{
    const struct task_row task = {.id = TEXT("t"), .has_earlier_parts = true};
    const struct schedule_row schedule = {.id = TEXT("s"), .is_parked = true};
    struct import_row row = {
        .id = 3,
        .mode = IMPORT_REPLACE,
        .status = IMPORT_DISCARDED_BY_REQUEST,
        .next_batch = 4,
        .imported = 5,
        .skipped = 6,
        .started_at_ms = 7,
        .updated_at_ms = 8,
        .is_paused = true,
        .is_erasing = true,
        .spare_erasure_id = 9,
        .quotas = {10, 11, 12, 13},
        .log = {.id = TEXT("s"),
                .object_id = 14,
                .first_seq = 15,
                .last_seq = 16,
                .next_seq = 17,
                .event_count = 18,
                .event_bytes = 19,
                .log_count = 20,
                .log_bytes = 21},
        .log_records = 22,
        .log_highest_seq = 23,
    };
    struct buffer skipped = BUFFER_EMPTY;

    (void)state;
    import_skipped_add(&skipped, &(struct import_skipped){24, IMPORT_SKIP_QUOTA});
    row.last_skipped = buffer_slice(&skipped);
    CHECK_ROW(import_row, "import_row", &row);
    CHECK_ROW(task_row, "task_row-earlier_parts", &task);
    CHECK_ROW(schedule_row, "schedule_row-parked", &schedule);
    buffer_close(&skipped);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(records_of_sessions),
        cmocka_unit_test(records_of_values),
        cmocka_unit_test(records_of_tasks),
        cmocka_unit_test(commands),
        cmocka_unit_test(rows),
    };

    golden_open("imports.txt");
    return cmocka_run_group_tests(tests, NULL, NULL) + golden_close();
}
