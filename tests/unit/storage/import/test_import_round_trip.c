/* A namespace that is exported and imported into another state exports the same lines again. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/export/export.h"
#include "storage/export/line.h"
#include "storage/schema/tasks/result.h"
#include "tests/lib/storage/import_fixture.h"
#include "tests/lib/storage/task_fixture.h"

#define TEXT(literal) slice_of(literal, sizeof(literal) - 1)
#define UUID(n)       "018bcfe5-6800-7000-8000-00000000000" #n

/* --- The source --- */

static struct operation append_of(struct new_event *events, uint32_t n)
{
    return (struct operation){OPERATION_EVENTS_APPEND,
                              .append = {TEXT("log"), n, .events = events}};
}

static struct new_event pair[] = {
    {{(const uint8_t *)"p1", 2}, {(const uint8_t *)"t", 1}, {(const uint8_t *)"1e999", 5}, 0, {0}},
    {{(const uint8_t *)"p2", 2},
     {(const uint8_t *)"t", 1},
     {(const uint8_t *)"123456789012345678901234567890.10", 33},
     0,
     {0}},
};

static void cut_log(struct import_fixture *f, bool is_rewind, uint64_t seq)
{
    import_do(f, (struct operation){OPERATION_EVENTS_DELETE,
                                    .trim = {TEXT("log"), is_rewind, .seq = seq}});
}

static void append_with_id(struct import_fixture *f, const char *id)
{
    f->state->now_ms++;
    assert_int_equal(import_try_append(f, "log", id), OUTCOME_CREATED);
}

static void write_sessions(struct import_fixture *f)
{
    const struct session_fields fields = {
        .agent_id = given_text("a"),
        .user_id = given_text("u"),
        .status_kind = FIELD_SET,
        .status = SESSION_PAUSED,
        .metadata = given_text("{\"m\":\"1\"}"),
        .state = given_text("{\"n\":0.10}"),
        .ttl = {TTL_SET, 3600000},
        .sliding_kind = FIELD_SET,
    };

    append_with_id(f, UUID(1));
    import_do(
        f, (struct operation){OPERATION_SESSION_PUT, .session = {TEXT("doc"), .fields = fields}});
    append_with_id(f, UUID(2));
    import_do(f, append_of(pair, 2));
    append_with_id(f, "rewound");
    cut_log(f, true, 4);
    append_with_id(f, UUID(3));
    append_with_id(f, "last");
    cut_log(f, true, 6);
    cut_log(f, false, 2);
    (void)import_append(f, "deleted");
    import_do(f, (struct operation){OPERATION_SESSION_DELETE, .session = {.id = TEXT("deleted")}});
}

static void write_items(struct import_fixture *f)
{
    struct operation bytes = item_put("bytes", "");
    struct operation lock = item_put("lock", " {\"n\": 1.50} ");
    struct buffer value = BUFFER_EMPTY;

    for (size_t i = 0; i < LIMIT_ITEM_BYTES; i++) {
        buffer_append_byte(&value, (uint8_t)(i * 7));
    }
    bytes.item.content = CONTENT_BYTES;
    bytes.item.content_type = TEXT(CONTENT_BYTES_TYPE);
    bytes.item.value = buffer_slice(&value);
    import_do(f, bytes);
    lock.item.ttl = (struct ttl){TTL_SET, 60000};
    lock.item.user_id = given_text("u");
    import_do(f, lock);
    assert_int_equal(import_run_once(f, "key", item_put("once", "1")), OUTCOME_CREATED);
    buffer_close(&value);
}

/* Take the next task, and end its attempt with @kind. */
static void work(struct import_fixture *f, uint64_t epoch, enum operation_kind kind, bool is_final)
{
    struct polled polled;

    import_do(f,
              (struct operation){OPERATION_POLL, .poll = {TEXT("a"), TEXT("w"), epoch, .take = 1}});
    assert_true(polled_next(&f->answer.first.row, &polled));
    f->state->now_ms++;
    import_do(f, (struct operation){kind, .task = {.id = polled.id,
                                                   .epoch = polled.row.epoch,
                                                   .value = TEXT("[1]"),
                                                   .error_type = TEXT("broken"),
                                                   .is_final = is_final}});
}

static void write_tasks(struct import_fixture *f)
{
    struct new_task tasks[] = {task_new("join"),        task_new("p1"), task_new("p2"),
                               task_in_lane("l1", "l"), task_new("p3"), task_in_lane("l2", "l")};
    struct buffer template = BUFFER_EMPTY;
    uint64_t epoch;

    tasks[1].blocks = tasks[2].blocks = tasks[4].blocks = TEXT("join");
    import_do(f, (struct operation){
                     OPERATION_AGENT_PUT,
                     .agent = {.id = TEXT("a"), .has_max_running = true, .max_running = 3}});
    import_do(f, (struct operation){OPERATION_TASKS_CREATE, .tasks = {6, tasks}});
    import_do(f, (struct operation){OPERATION_INSTANCE_REGISTER,
                                    .instance = {TEXT("a"), TEXT("w"), .ttl_ms = TASK_LEASE_MS,
                                                 .metadata = TEXT("{}")}});
    epoch = f->answer.result.revision;
    work(f, epoch, OPERATION_TASK_COMPLETE, false);
    work(f, epoch, OPERATION_TASK_FAIL, true);
    work(f, epoch, OPERATION_TASK_FAIL, false);
    import_do(f, (struct operation){OPERATION_INSTANCE_LEAVE,
                                    .instance = {TEXT("a"), TEXT("w"), .epoch = epoch}});
    new_task_encode(&tasks[0], &template);
    import_do(f, (struct operation){OPERATION_SCHEDULE_PUT,
                                    .schedule = {.id = TEXT("join"),
                                                 .cron = TEXT("0 9 * * *"),
                                                 .task = buffer_slice(&template)}});
    buffer_close(&template);
}

/* --- Files --- */

static enum status collect(void *data, struct slice bytes)
{
    buffer_append_slice(data, bytes);
    return STATUS_OK;
}

static void export_to(struct import_fixture *f, struct buffer *file)
{
    const struct export_options options = {
        .name = TEXT(IMPORT_NAMESPACE), .write = collect, .data = file};
    struct error error;

    assert_int_equal(export_namespace(state_view(f->state), &options, &error), STATUS_OK);
    state_view_end(f->state);
}

static struct slice take_line(struct slice *file)
{
    const uint8_t *end = memchr(file->data, '\n', file->size);
    struct slice line;

    assert_non_null(end);
    line = slice_of(file->data, (size_t)(end - file->data));
    *file = slice_from(*file, line.size + 1);
    return line;
}

static void begin_with(struct import_fixture *f, const struct export_header *header)
{
    struct import_begin_operation begin = {.is_foreign = true,
                                           .is_read_only = header->is_read_only,
                                           .revision = header->revision,
                                           .time_ms = header->time_ms,
                                           .metadata = header->metadata};

    memcpy(begin.quotas, header->quotas, sizeof begin.quotas);
    assert_int_equal(import_try_begin(f, begin), OUTCOME_CREATED);
}

/* Each record is a batch. A session is held back until its events were sent. */
static void import_from(struct import_fixture *f, struct slice file)
{
    struct export_parser parser = {0};
    struct buffer session = BUFFER_EMPTY;

    while (file.size > 0) {
        struct export_refusal refusal;
        struct export_line line;
        enum import_kind kind;

        assert_int_equal(export_line_parse(&parser, take_line(&file), &line, &refusal), STATUS_OK);
        kind = line.kind == EXPORT_LINE_RECORD ? line.record.kind : IMPORT_ANSWER;
        if (session.size > 0 && kind != IMPORT_EVENT && kind != IMPORT_EVENT_ID) {
            assert_int_equal(import_try_records(f, buffer_slice(&session)), OUTCOME_OK);
            buffer_clear(&session);
        }
        if (line.kind == EXPORT_LINE_HEADER) {
            begin_with(f, &line.header);
        } else if (line.kind == EXPORT_LINE_END) {
            import_end(f);
        } else if (kind == IMPORT_SESSION) {
            import_record_encode(&line.record, &session);
        } else {
            import_one(f, &line.record);
        }
    }
    export_parser_close(&parser);
    buffer_close(&session);
}

/* @line as a string, without the numbers that an import gives anew. */
static const char *without_new(struct slice line, struct buffer *text)
{
    bool is_new = false;

    buffer_clear(text);
    for (size_t i = 0; i < line.size; i++) {
        struct slice rest = slice_from(line, i);

        if (line.data[i] == ',') {
            is_new = slice_starts_with(rest, TEXT(",\"revision\":")) ||
                     slice_starts_with(rest, TEXT(",\"epoch\":"));
        }
        if (!is_new) {
            buffer_append_byte(text, line.data[i]);
        }
    }
    buffer_append_byte(text, '\0');
    return (const char *)text->data;
}

/* Gives the number of lines between the header and the end. */
static unsigned assert_same_records(struct slice first, struct slice second)
{
    struct buffer texts[2] = {BUFFER_EMPTY, BUFFER_EMPTY};
    unsigned n = 0;

    (void)take_line(&first);
    (void)take_line(&second);
    for (; !slice_starts_with(first, TEXT("{\"kind\":\"end\"")); n++) {
        assert_string_equal(without_new(take_line(&first), &texts[0]),
                            without_new(take_line(&second), &texts[1]));
    }
    assert_true(slice_starts_with(second, TEXT("{\"kind\":\"end\"")));
    buffer_close(&texts[0]);
    buffer_close(&texts[1]);
    return n;
}

/* --- The test --- */

static void assert_requests_are_executed_once(struct import_fixture *f)
{
    static const char *const ids[] = {UUID(1), UUID(2), "rewound", UUID(3), "last"};

    for (size_t i = 0; i < sizeof ids / sizeof *ids; i++) {
        assert_int_equal(import_try_append(f, "log", ids[i]), OUTCOME_OK);
    }
    assert_int_equal(import_run(f, append_of(pair, 2)), OUTCOME_OK);
    assert_int_equal(import_run_once(f, "key", item_put("once", "1")), OUTCOME_CREATED);
    assert_true(f->answer.result.replayed);
    assert_int_equal(import_try_append(f, "deleted", ""), OUTCOME_DELETED);
    assert_int_equal(import_append(f, "log"), 8);
}

static void a_namespace_moves_whole(void **state)
{
    struct operation ns = {OPERATION_NAMESPACE_PUT, .ns = {.name = TEXT(IMPORT_NAMESPACE)}};
    struct buffer files[2] = {BUFFER_EMPTY, BUFFER_EMPTY};
    struct import_fixture *source = *state;
    struct namespace_counters counters[2];
    struct import_fixture *target;
    void *other;

    import_do(source, ns);
    (void)import_erase(source, "erased");
    import_wait_ms(source, 1);
    write_sessions(source);
    write_items(source);
    write_tasks(source);
    ns.kind = OPERATION_NAMESPACE_PATCH;
    ns.ns.has_mode = true;
    ns.ns.mode = NAMESPACE_READ_ONLY;
    import_do(source, ns);
    export_to(source, &files[0]);

    assert_int_equal(import_setup(&other), 0);
    target = other;
    target->state->now_ms = source->state->now_ms + 100;
    import_from(target, buffer_slice(&files[0]));
    export_to(target, &files[1]);
    assert_int_equal(assert_same_records(buffer_slice(&files[0]), buffer_slice(&files[1])),
                     target->row.imported);
    assert_int_equal(target->row.skipped, 0);
    counters[0] = import_counters(source);
    counters[1] = import_counters(target);
    assert_memory_equal(&counters[0], &counters[1], sizeof counters[0]);
    assert_requests_are_executed_once(target);

    assert_int_equal(import_teardown(&other), 0);
    buffer_close(&files[0]);
    buffer_close(&files[1]);
}

/* Export the namespace, and replace it with that file. */
static void import_again(struct import_fixture *f)
{
    struct buffer file = BUFFER_EMPTY;

    export_to(f, &file);
    import_do(
        f, (struct operation){OPERATION_NAMESPACE_DELETE, .ns = {.name = TEXT(IMPORT_NAMESPACE)}});
    f->state->now_ms++;
    import_from(f, buffer_slice(&file));
    buffer_close(&file);
}

static void a_task_does_not_inherit_the_parts_of_an_earlier_one_with_its_id(void **state)
{
    struct import_fixture *f = *state;
    struct new_task tasks[] = {task_new("join"), task_new("part")};

    import_whole(f, IMPORT_CREATE,
                 "{'kind':'task','agent_id':'a','id':'early','blocks':'late'}\n"
                 "{'kind':'task','agent_id':'a','id':'late'}");
    tasks[0].retention_ms = 0;
    tasks[1].blocks = TEXT("join");
    import_do(f, (struct operation){OPERATION_TASKS_CREATE, .tasks = {2, tasks}});
    import_do(f, (struct operation){OPERATION_TASK_CANCEL, .task = {.id = TEXT("join")}});
    import_wait_ms(f, 1);
    import_do(f, (struct operation){OPERATION_TASKS_CREATE, .tasks = {1, tasks}});
    assert_int_equal(import_task_row(f, "join").blocked_by, 0);

    import_again(f);
    assert_int_equal(import_task_row(f, "join").blocked_by, 0);
    assert_int_equal(import_task_row(f, "late").blocked_by, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, import_setup, import_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_namespace_moves_whole),
        TEST(a_task_does_not_inherit_the_parts_of_an_earlier_one_with_its_id),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
