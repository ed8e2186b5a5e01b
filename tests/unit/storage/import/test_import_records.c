/* The records of an import: each limit is checked when a command is decoded. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/core/wire.h"
#include "storage/schema/import/record.h"
#include "tests/lib/storage/task_fixture.h"

#define TEXT(literal) slice_of(literal, sizeof(literal) - 1)
#define AT(member)    offsetof(struct import_record, member)

static struct buffer template;
static uint8_t letters[LIMIT_ITEM_BYTES + 1];

static struct import_record valid(enum import_kind kind)
{
    const struct import_record records[] = {
        {IMPORT_AGENT, .agent = {.id = TEXT("a")}},
        {IMPORT_SESSION, .session = {.id = TEXT("s")}},
        {IMPORT_EVENT, .event = {TEXT("s"), .row = {.type = TEXT("t"), .data = TEXT("1")}}},
        {IMPORT_EVENT_ID, .event_id = {TEXT("s"), TEXT("e"), .seq = 5}},
        {IMPORT_ITEM, .item = {.key = TEXT("k")}},
        {IMPORT_TASK,
         .task.row = {.id = TEXT("t"), .agent_id = TEXT("a"), .parallel = 1, .max_attempts = 1}},
        {IMPORT_SCHEDULE, .schedule = {TEXT("s"), TEXT("@daily"), .task = buffer_slice(&template)}},
        {IMPORT_ERASURE, .erasure = {.id = 1, .user_id = TEXT("u")}},
        {IMPORT_DELETED_SESSION, .deleted_session = {.id = TEXT("s")}},
        {IMPORT_ANSWER, .answer = {.key = TEXT("k")}},
        {IMPORT_STEP, .step = {TEXT("t"), .row.name = TEXT("s")}},
    };

    return records[kind - IMPORT_AGENT];
}

static enum status decode_batch(struct slice records)
{
    struct operation operation = {OPERATION_IMPORT_PUT, .import = {1, 1, records}};
    struct command command = {.ns = TEXT("ns"), .n_operations = 1, .operations = &operation};
    struct buffer encoded = BUFFER_EMPTY;
    struct error error;
    enum status status;

    command_encode(&command, &encoded);
    status = command_decode(buffer_slice(&encoded), &command, &error);
    if (status == STATUS_OK) {
        command_close(&command);
    }
    buffer_close(&encoded);
    return status;
}

static bool is_accepted(const struct import_record *record)
{
    struct buffer encoded = BUFFER_EMPTY;
    enum status status;

    import_record_encode(record, &encoded);
    status = decode_batch(buffer_slice(&encoded));
    buffer_close(&encoded);
    return status == STATUS_OK;
}

struct range {
    enum import_kind kind;
    size_t offset;
    uint64_t least;
    uint64_t most;
};

static void set_number(void *place, uint64_t n)
{
    memcpy(place, &n, sizeof n);
}

static void set_text(void *place, uint64_t size)
{
    struct slice text = slice_of(letters, size);

    memcpy(place, &text, sizeof text);
}

static void check_ranges(const struct range *ranges, size_t n, void (*set)(void *, uint64_t))
{
    for (size_t i = 0; i < n; i++) {
        const struct range *range = &ranges[i];
        const uint64_t values[] = {range->least, range->most, range->most + 1, range->least - 1};

        for (size_t k = 0; k < (range->least > 0 ? 4 : 3); k++) {
            struct import_record record = valid(range->kind);

            set((uint8_t *)&record + range->offset, values[k]);
            if (is_accepted(&record) != (k < 2)) {
                fail_msg("range %zu, value %zu", i, k);
            }
        }
    }
}

static void numbers_are_limited(void **state)
{
    static const struct range ranges[] = {
        {IMPORT_AGENT, AT(agent.paused_until_ms), 0, LIMIT_TIME_MS},
        {IMPORT_AGENT, AT(agent.created_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_SESSION, AT(session.created_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_SESSION, AT(session.updated_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_SESSION, AT(session.expires_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_EVENT, AT(event.row.created_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_ITEM, AT(item.created_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_ITEM, AT(item.updated_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_ITEM, AT(item.expires_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_TASK, AT(task.row.cancelled_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_TASK, AT(task.row.run_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_TASK, AT(task.row.created_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_TASK, AT(task.row.started_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_TASK, AT(task.row.ended_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_SCHEDULE, AT(schedule.next_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_SCHEDULE, AT(schedule.last_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_SCHEDULE, AT(schedule.created_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_ERASURE, AT(erasure.requested_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_ERASURE, AT(erasure.purged_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_DELETED_SESSION, AT(deleted_session.deleted_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_ANSWER, AT(answer.expires_at_ms), 0, LIMIT_TIME_MS},
        {IMPORT_SESSION, AT(session.ttl_ms), 0, LIMIT_TTL_MS},
        {IMPORT_ITEM, AT(item.ttl_ms), 0, LIMIT_TTL_MS},
        {IMPORT_TASK, AT(task.row.backoff_ms), 0, LIMIT_TTL_MS},
        {IMPORT_TASK, AT(task.row.max_backoff_ms), 0, LIMIT_TTL_MS},
        {IMPORT_TASK, AT(task.row.timeout_ms), 0, LIMIT_TTL_MS},
        {IMPORT_TASK, AT(task.row.retention_ms), 0, LIMIT_TTL_MS},
        {IMPORT_SESSION, AT(session.last_seq), 0, LIMIT_IMPORT_SEQ},
        {IMPORT_SESSION, AT(session.next_seq), 0, LIMIT_IMPORT_SEQ},
        {IMPORT_SESSION, AT(session.numbers_above), 0, LIMIT_IMPORT_SEQ},
        {IMPORT_EVENT, AT(event.row.seq), 0, LIMIT_IMPORT_SEQ},
        {IMPORT_EVENT_ID, AT(event_id.seq), 1, LIMIT_IMPORT_SEQ},
        {IMPORT_EVENT_ID, AT(event_id.first_seq), 0, 5},
        {IMPORT_EVENT_ID, AT(event_id.last_seq), 5, LIMIT_IMPORT_SEQ},
        {IMPORT_EVENT, AT(event.plain_bytes), 2, LIMIT_EVENT_DATA_BYTES},
        {IMPORT_AGENT, AT(agent.max_starts_per_minute), 0, LIMIT_STARTS_PER_MINUTE},
        {IMPORT_STEP, AT(step.row.seq), 0, LIMIT_TASK_STEPS},
        {IMPORT_STEP, AT(step.row.until_ms), 0, LIMIT_TIME_MS},
        {IMPORT_TASK, AT(task.row.parallel), 1, LIMIT_LANE_PARALLEL},
        {IMPORT_TASK, AT(task.row.priority), 0, LIMIT_TASK_PRIORITY},
        {IMPORT_TASK, AT(task.row.max_attempts), 1, LIMIT_TASK_ATTEMPTS},
        {IMPORT_TASK, AT(task.row.attempt), 0, LIMIT_TASK_ATTEMPTS},
    };

    (void)state;
    check_ranges(ranges, sizeof ranges / sizeof *ranges, set_number);
}

static void texts_are_limited(void **state)
{
    static const struct range ranges[] = {
        {IMPORT_AGENT, AT(agent.id), 1, LIMIT_ID_BYTES},
        {IMPORT_SESSION, AT(session.id), 1, LIMIT_ID_BYTES},
        {IMPORT_EVENT, AT(event.session_id), 1, LIMIT_ID_BYTES},
        {IMPORT_EVENT_ID, AT(event_id.session_id), 1, LIMIT_ID_BYTES},
        {IMPORT_EVENT_ID, AT(event_id.id), 1, LIMIT_ID_BYTES},
        {IMPORT_TASK, AT(task.row.id), 1, LIMIT_ID_BYTES},
        {IMPORT_TASK, AT(task.row.agent_id), 1, LIMIT_ID_BYTES},
        {IMPORT_ERASURE, AT(erasure.user_id), 1, LIMIT_ID_BYTES},
        {IMPORT_DELETED_SESSION, AT(deleted_session.id), 1, LIMIT_ID_BYTES},
        {IMPORT_SESSION, AT(session.agent_id), 0, LIMIT_ID_BYTES},
        {IMPORT_SESSION, AT(session.user_id), 0, LIMIT_ID_BYTES},
        {IMPORT_EVENT, AT(event.row.id), 0, LIMIT_ID_BYTES},
        {IMPORT_ITEM, AT(item.user_id), 0, LIMIT_ID_BYTES},
        {IMPORT_TASK, AT(task.row.type), 0, LIMIT_ID_BYTES},
        {IMPORT_TASK, AT(task.row.session_id), 0, LIMIT_ID_BYTES},
        {IMPORT_TASK, AT(task.row.user_id), 0, LIMIT_ID_BYTES},
        {IMPORT_TASK, AT(task.row.lane), 0, LIMIT_ID_BYTES},
        {IMPORT_TASK, AT(task.row.blocks), 0, LIMIT_ID_BYTES},
        {IMPORT_STEP, AT(step.row.name), 1, LIMIT_ID_BYTES},
        {IMPORT_STEP, AT(step.row.value), 0, LIMIT_BODY_BYTES},
        {IMPORT_TASK, AT(task.row.suspended_on), 0, LIMIT_ID_BYTES},
        {IMPORT_TASK, AT(task.row.holder), 0, LIMIT_ID_BYTES},
        {IMPORT_TASK, AT(task.row.error_type), 0, LIMIT_ID_BYTES},
        {IMPORT_DELETED_SESSION, AT(deleted_session.deleted_by), 0, LIMIT_ID_BYTES},
        {IMPORT_SESSION, AT(session.state), 0, LIMIT_STATE_BYTES},
        {IMPORT_EVENT, AT(event.row.type), 1, LIMIT_TYPE_BYTES},
        {IMPORT_EVENT, AT(event.row.data), 1, LIMIT_EVENT_DATA_BYTES},
        {IMPORT_ITEM, AT(item.key), 1, LIMIT_ITEM_KEY_BYTES},
        {IMPORT_ITEM, AT(item.content_type), 0, LIMIT_CONTENT_TYPE_BYTES},
        {IMPORT_ITEM, AT(item.value), 0, LIMIT_ITEM_BYTES},
        {IMPORT_TASK, AT(task.row.error_message), 0, LIMIT_TASK_ERROR_BYTES},
        {IMPORT_TASK, AT(task.texts[TASK_PAYLOAD]), 0, LIMIT_TASK_BYTES},
        {IMPORT_TASK, AT(task.texts[TASK_PROGRESS]), 0, LIMIT_TASK_BYTES},
        {IMPORT_TASK, AT(task.texts[TASK_RESULT]), 0, LIMIT_TASK_BYTES},
        {IMPORT_SCHEDULE, AT(schedule.id), 1, LIMIT_SCHEDULE_ID_BYTES},
        {IMPORT_SCHEDULE, AT(schedule.cron), 1, LIMIT_SCHEDULE_TIMING_BYTES},
        {IMPORT_SCHEDULE, AT(schedule.time_zone), 0, LIMIT_SCHEDULE_TIMING_BYTES},
        {IMPORT_ANSWER, AT(answer.key), 1, LIMIT_IDEMPOTENCY_KEY_BYTES},
    };

    (void)state;
    check_ranges(ranges, sizeof ranges / sizeof *ranges, set_text);
}

static void the_attempts_of_a_task_and_the_task_of_a_schedule_must_decode(void **state)
{
    struct import_record record = valid(IMPORT_TASK);
    struct buffer attempts = BUFFER_EMPTY;
    struct buffer attempt = BUFFER_EMPTY;

    (void)state;
    attempt_row_encode(&(struct attempt_row){.attempt = 1}, &attempt);
    for (unsigned n = 1; n <= LIMIT_KEPT_ATTEMPTS + 1; n++) {
        wire_put_bytes(&attempts, buffer_slice(&attempt));
        record.task.texts[TASK_ATTEMPTS] = buffer_slice(&attempts);
        assert_int_equal(is_accepted(&record), n <= LIMIT_KEPT_ATTEMPTS);
        record.task.texts[TASK_ATTEMPTS].size--;
        assert_false(is_accepted(&record));
    }
    record = valid(IMPORT_SCHEDULE);
    record.schedule.task.size--;
    assert_false(is_accepted(&record));
    buffer_close(&attempts);
    buffer_close(&attempt);
}

static void a_batch_has_whole_records_of_known_kinds_up_to_its_limit(void **state)
{
    const struct import_record record = valid(IMPORT_ITEM);
    struct buffer records = BUFFER_EMPTY;

    (void)state;
    for (unsigned i = 0; i < LIMIT_IMPORT_RECORDS; i++) {
        import_record_encode(&record, &records);
    }
    assert_int_equal(decode_batch(buffer_slice(&records)), STATUS_OK);
    assert_int_equal(decode_batch(slice_of(records.data, records.size - 1)), STATUS_CORRUPT);
    import_record_encode(&record, &records);
    assert_int_equal(decode_batch(buffer_slice(&records)), STATUS_CORRUPT);
    records.data[0] = IMPORT_KINDS;
    assert_int_equal(decode_batch(buffer_slice(&records)), STATUS_UNSUPPORTED);
    buffer_close(&records);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers_are_limited),
        cmocka_unit_test(texts_are_limited),
        cmocka_unit_test(the_attempts_of_a_task_and_the_task_of_a_schedule_must_decode),
        cmocka_unit_test(a_batch_has_whole_records_of_known_kinds_up_to_its_limit),
    };
    const struct new_task task = task_new("t");
    int n_failed;

    memset(letters, 'a', sizeof letters);
    new_task_encode(&task, &template);
    n_failed = cmocka_run_group_tests(tests, NULL, NULL);
    buffer_close(&template);
    return n_failed;
}
