/* Whatever lines a file has: each is refused, or is written and parsed again to the same, and the
 * log accepts its record. The records are then imported one by one, without the checks of
 * "holdfast namespace import". No node may stop, and the result must export to lines that parse. */
#include <stdlib.h>

#include "base/core/check.h"
#include "base/text/utf8.h"
#include "storage/export/line.h"
#include "storage/schema/feature.h"
#include "storage/schema/import/rows.h"
#include "tests/lib/storage/export_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define RUNS_PER_STATE 200u /* Then a new one begins, so that its time and size stay bounded. */
#define LATER_MS       (25ull * 3600 * 1000) /* Answers and tombstones have expired by then. */

static struct state_fixture *state;
static unsigned n_runs;

struct run {
    struct export_parser parser;
    struct import_operation import; /* Its id is 0 until it has begun. */
    struct buffer session;          /* Its record, which is sent after its events. */
    struct buffer record;
    struct buffer text;
    bool has_high_seq; /* The numbers of a session may rise past those that a file can hold. */
};

static void free_state(void)
{
    if (state != NULL) {
        state_free(state);
        state = NULL;
    }
}

static void prepare_state(void)
{
    if (n_runs == 0) {
        CHECK(atexit(free_state) == 0);
    }
    if (n_runs++ % RUNS_PER_STATE == 0) {
        free_state();
        state = state_new();
        (void)state_operate(state, &(struct operation){.kind = OPERATION_FEATURE_RAISE,
                                                       .feature_level = FEATURE_LEVEL});
    }
}

static void check_rewritten(const struct import_record *record, struct buffer *text)
{
    struct export_parser parser = {.n_used = 0};
    struct buffer again = BUFFER_EMPTY;
    struct export_refusal refusal;
    struct export_line line;

    buffer_clear(text);
    export_record_write(record, text);
    CHECK(export_line_parse(&parser, buffer_slice(text), &line, &refusal) == STATUS_OK);
    export_record_write(&line.record, &again);
    CHECK(slice_equals(buffer_slice(text), buffer_slice(&again)));
    buffer_close(&again);
    export_parser_close(&parser);
}

static void begin(struct run *run, const struct export_header *header)
{
    struct operation operation = {
        .kind = OPERATION_IMPORT_BEGIN,
        .import_begin = {.name = slice_of_string("default"),
                         .mode = IMPORT_REPLACE,
                         .with_erased = true,
                         .is_foreign = header->cluster_id.size > 0,
                         .is_read_only = header->is_read_only,
                         .revision = header->revision,
                         .time_ms = header->time_ms,
                         .metadata = header->metadata},
    };
    struct state_answer answer;
    struct import_row row;

    memcpy(operation.import_begin.quotas, header->quotas, sizeof header->quotas);
    answer = state_operate(state, &operation);
    if (outcome_is_success(answer.first.outcome)) {
        CHECK(import_row_decode(answer.first.row, &row) == STATUS_OK);
        run->import = (struct import_operation){.id = row.id, .batch = row.next_batch};
    }
}

static void put(struct run *run, struct buffer *record)
{
    struct operation operation = {.kind = OPERATION_IMPORT_PUT, .import = run->import};

    operation.import.records = buffer_slice(record);
    if (record->size > 0 && outcome_is_success(state_operate(state, &operation).first.outcome)) {
        run->import.batch++;
    }
    buffer_clear(record);
}

static uint64_t highest_seq(const struct import_record *record)
{
    if (record->kind == IMPORT_SESSION) {
        return record->session.last_seq | record->session.next_seq; /* At least the higher one. */
    }
    if (record->kind == IMPORT_EVENT) {
        return record->event.row.seq;
    }
    return record->kind == IMPORT_EVENT_ID ? record->event_id.last_seq : 0;
}

static void take_record(struct run *run, const struct import_record *record)
{
    run->has_high_seq = run->has_high_seq || highest_seq(record) > LIMIT_IMPORT_SEQ / 2;
    check_rewritten(record, &run->text);
    if (run->import.id == 0) {
        begin(run, &(struct export_header){.metadata = slice_of_string("{}")});
    }
    if (record->kind != IMPORT_EVENT && record->kind != IMPORT_EVENT_ID) {
        put(run, &run->session);
    }
    import_record_encode(record, record->kind == IMPORT_SESSION ? &run->session : &run->record);
    put(run, &run->record);
}

static void finish(struct run *run)
{
    const struct export_options options = {.name = slice_of_string("default")};
    const struct operation end = {.kind = OPERATION_IMPORT_END, .import.id = run->import.id};

    put(run, &run->session);
    if (outcome_is_success(state_operate(state, &end).first.outcome) && !run->has_high_seq) {
        export_text_make(state, options, &run->text);
    }
    state->now_ms += LATER_MS;
    (void)state_maintain(state, LIMIT_MAINTENANCE_RECORDS);
    CHECK(state->damages == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice rest = slice_of(data, size);
    struct run run = {.import.id = 0};
    struct export_refusal refusal;
    struct export_line line;

    prepare_state();
    while (rest.size > 0) {
        if (export_line_parse(&run.parser, export_text_next(&rest), &line, &refusal) != STATUS_OK) {
            CHECK(utf8_is_valid(slice_of_string(refusal.field)));
            CHECK(utf8_is_valid(slice_of_string(refusal.detail)));
        } else if (line.kind == EXPORT_LINE_HEADER) {
            begin(&run, &line.header);
        } else if (line.kind == EXPORT_LINE_RECORD) {
            take_record(&run, &line.record);
        }
    }
    if (run.import.id != 0) {
        finish(&run);
    }
    export_parser_close(&run.parser);
    buffer_close(&run.session);
    buffer_close(&run.record);
    buffer_close(&run.text);
    return 0;
}
