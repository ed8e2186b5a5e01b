#include "tests/lib/storage/import_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/core/memory.h"
#include "storage/export/line.h"
#include "storage/tasks/task.h"
#include "tests/lib/storage/task_fixture.h"

int import_setup(void **state)
{
    struct import_fixture *f = memory_new_zeroed(1, sizeof *f);

    f->state = state_new();
    import_do(f, (struct operation){OPERATION_FEATURE_RAISE, .feature_level = 3});
    *state = f;
    return 0;
}

int import_teardown(void **state)
{
    struct import_fixture *f = *state;

    import_wait_ms(f, 0);
    tasks_check_all_records(state_view(f->state)->txn);
    state_view_end(f->state);
    state_free(f->state);
    free(f);
    return 0;
}

/* --- Commands --- */

enum outcome import_run_once(struct import_fixture *f, const char *key, struct operation operation)
{
    bool is_in_namespace = operation_type(operation.kind)->is_in_namespace;
    const struct command command = {
        .ns = slice_of_string(is_in_namespace ? IMPORT_NAMESPACE : ""),
        .idempotency_key = slice_of_string(key),
        .request_hash = {1, 2},
        .n_operations = 1,
        .operations = &operation,
    };

    f->answer = state_execute(f->state, &command);
    if (f->answer.first.row_kind == ROW_IMPORT) {
        assert_int_equal(import_row_decode(f->answer.first.row, &f->row), STATUS_OK);
    }
    return f->answer.first.outcome;
}

enum outcome import_run(struct import_fixture *f, struct operation operation)
{
    return import_run_once(f, "", operation);
}

void import_do(struct import_fixture *f, struct operation operation)
{
    assert_in_range(outcome_http_status(import_run(f, operation)), 200, 299);
}

enum outcome import_try_begin(struct import_fixture *f, struct import_begin_operation begin)
{
    begin.name = slice_of_string(IMPORT_NAMESPACE);
    return import_run(f, (struct operation){OPERATION_IMPORT_BEGIN, .import_begin = begin});
}

void import_begin(struct import_fixture *f, enum import_mode mode)
{
    const struct import_begin_operation begin = {
        .mode = mode, .is_foreign = true, .revision = 1000, .time_ms = f->state->now_ms};

    assert_int_equal(import_try_begin(f, begin), OUTCOME_CREATED);
}

enum outcome import_try_records(struct import_fixture *f, struct slice records)
{
    return import_run(f, (struct operation){OPERATION_IMPORT_PUT,
                                            .import = {f->row.id, f->row.next_batch, records}});
}

enum outcome import_try_lines(struct import_fixture *f, const char *lines)
{
    struct export_parser parser = {0};
    struct buffer records = BUFFER_EMPTY;
    struct buffer text = BUFFER_EMPTY;
    enum outcome outcome;

    while (*lines != '\0') {
        struct export_refusal refusal;
        struct export_line line;

        buffer_clear(&text);
        for (; *lines != '\0' && *lines != '\n'; lines++) {
            buffer_append_byte(&text, *lines == '\'' ? '"' : (uint8_t)*lines);
        }
        lines += *lines == '\n' ? 1 : 0;
        if (export_line_parse(&parser, buffer_slice(&text), &line, &refusal) != STATUS_OK) {
            fail_msg("%s: %s", refusal.field, refusal.detail);
        }
        import_record_encode(&line.record, &records);
    }
    outcome = import_try_records(f, buffer_slice(&records));
    export_parser_close(&parser);
    buffer_close(&records);
    buffer_close(&text);
    return outcome;
}

void import_lines(struct import_fixture *f, const char *lines)
{
    assert_int_equal(import_try_lines(f, lines), OUTCOME_OK);
}

void import_one(struct import_fixture *f, const struct import_record *record)
{
    struct buffer encoded = BUFFER_EMPTY;

    import_record_encode(record, &encoded);
    assert_int_equal(import_try_records(f, buffer_slice(&encoded)), OUTCOME_OK);
    buffer_close(&encoded);
}

void import_assert_refused(struct import_fixture *f, const char *lines, uint64_t line,
                           const char *field)
{
    uint64_t n_records = state_count(f->state, 0);

    assert_int_equal(import_try_lines(f, lines), OUTCOME_INVALID_RECORD);
    assert_int_equal(f->answer.first.number, line);
    assert_true(slice_starts_with(f->answer.first.text, slice_of_string(field)));
    assert_int_equal(f->answer.first.text.data[strlen(field)], ' ');
    assert_int_equal(state_count(f->state, 0), n_records);
}

void import_assert_skipped(const struct import_fixture *f, const char *expected)
{
    struct slice walk = f->row.last_skipped;
    struct buffer text = BUFFER_EMPTY;
    struct import_skipped skipped;

    while (import_skipped_next(&walk, &skipped)) {
        buffer_append_format(&text, "%s%u %s", text.size > 0 ? "," : "", skipped.line,
                             import_skip_name(skipped.reason));
    }
    buffer_append_byte(&text, '\0');
    assert_string_equal((const char *)text.data, expected);
    buffer_close(&text);
}

enum outcome import_step(struct import_fixture *f, enum operation_kind kind)
{
    return import_run(f, (struct operation){kind, .import = {.id = f->row.id}});
}

void import_end(struct import_fixture *f)
{
    assert_int_equal(import_step(f, OPERATION_IMPORT_END), OUTCOME_OK);
}

void import_whole(struct import_fixture *f, enum import_mode mode, const char *lines)
{
    import_begin(f, mode);
    import_lines(f, lines);
    import_end(f);
}

void import_wait_ms(struct import_fixture *f, uint64_t ms)
{
    f->state->now_ms += ms;
    (void)state_maintain(f->state, LIMIT_MAINTENANCE_RECORDS);
}

enum outcome import_try_append(struct import_fixture *f, const char *session, const char *id)
{
    struct new_event event = {.id = slice_of_string(id),
                              .type = slice_of_string("t"),
                              .data = slice_of_string("{\"n\":1}")};

    return import_run(f, (struct operation){OPERATION_EVENTS_APPEND,
                                            .append = {.session_id = slice_of_string(session),
                                                       .n_events = 1,
                                                       .events = &event,
                                                       .has_create = true}});
}

uint64_t import_append(struct import_fixture *f, const char *session)
{
    struct append_row row;

    assert_int_equal(import_try_append(f, session, ""), OUTCOME_CREATED);
    assert_int_equal(append_row_decode(f->answer.first.row, &row), STATUS_OK);
    return row.last_seq;
}

uint64_t import_erase(struct import_fixture *f, const char *user_id)
{
    import_do(f, (struct operation){OPERATION_USER_ERASE, .erasure = {slice_of_string(user_id)}});
    return f->answer.result.revision;
}

/* --- Rows --- */

struct namespace_row import_namespace(struct import_fixture *f)
{
    struct namespace_row row;

    assert_int_equal(view_namespace(state_view(f->state), slice_of_string(IMPORT_NAMESPACE), &row),
                     STATUS_OK);
    state_view_end(f->state);
    return row;
}

struct namespace_counters import_counters(struct import_fixture *f)
{
    uint64_t ns = import_namespace(f).id;
    struct namespace_counters counters;

    assert_int_equal(view_counters(state_view(f->state), ns, &counters), STATUS_OK);
    state_view_end(f->state);
    return counters;
}

struct session_row import_session_row(struct import_fixture *f, const char *id)
{
    uint64_t ns = import_namespace(f).id;
    struct session_row row;

    assert_int_equal(view_session(state_view(f->state), ns, slice_of_string(id), &row), STATUS_OK);
    state_view_end(f->state);
    return row;
}

struct item_row import_item_row(struct import_fixture *f, const char *key)
{
    uint64_t ns = import_namespace(f).id;
    struct item_row row;

    assert_int_equal(view_item(state_view(f->state), ns, slice_of_string(key), &row), STATUS_OK);
    state_view_end(f->state);
    return row;
}

struct task_row import_task_row(struct import_fixture *f, const char *id)
{
    uint64_t ns = import_namespace(f).id;
    struct task_row row;

    assert_int_equal(task_read(state_view(f->state)->txn, ns, slice_of_string(id), &row),
                     STATUS_OK);
    state_view_end(f->state);
    return row;
}
