#include "storage/export/line.h"

#include "base/core/check.h"
#include "base/text/grammar.h"
#include "base/text/hex.h"
#include "storage/export/kinds.h"
#include "storage/json/jsontext.h"

/* Larger buffers are freed between lines, so the parser holds memory for about one line at most. */
#define KEPT_BUFFER_BYTES (16u << 10)

const struct export_text_rule export_rule_id = {
    grammar_is_id, "a string of 1 to 128 letters, digits and the characters . _ : @ -"};
const struct export_text_rule export_rule_label = {
    grammar_is_label, "a string of 1 to 128 bytes without control characters"};

static const struct export_kind *const kinds[] = {
    [IMPORT_AGENT] = &export_kind_agent,
    [IMPORT_SESSION] = &export_kind_session,
    [IMPORT_EVENT] = &export_kind_event,
    [IMPORT_EVENT_ID] = &export_kind_event_id,
    [IMPORT_ITEM] = &export_kind_item,
    [IMPORT_TASK] = &export_kind_task,
    [IMPORT_SCHEDULE] = &export_kind_schedule,
    [IMPORT_ERASURE] = &export_kind_erasure,
    [IMPORT_DELETED_SESSION] = &export_kind_deleted_session,
    [IMPORT_ANSWER] = &export_kind_answer,
    [IMPORT_STEP] = &export_kind_step,
};

const char *export_kind_name(enum import_kind kind)
{
    CHECK(kind >= IMPORT_AGENT && kind < IMPORT_KINDS);
    return kinds[kind]->name;
}

static void begin_line(const char *kind, struct buffer *text)
{
    buffer_append_string(text, "{\"kind\":\"");
    buffer_append_string(text, kind);
    buffer_append_byte(text, '"');
}

/* --- Writing and parsing an export's header line --- */

#define FIELD_BASE struct export_header
#define FIELD_QUOTA(field, quota)                                                                  \
    FIELD(field, FORM_NUMBER, quotas[quota], .least = 1, .most = INT64_MAX)

_Static_assert(QUOTAS == 4, "a new quota needs a field");

static const struct export_field quota_fields[] = {
    FIELD_QUOTA("max_bytes", QUOTA_BYTES),
    FIELD_QUOTA("max_tasks", QUOTA_TASKS),
    FIELD_QUOTA("writes_per_s", QUOTA_WRITES),
    FIELD_QUOTA("max_answer_bytes", QUOTA_ANSWER_BYTES),
    {0},
};

static const struct export_text_rule namespace_rule = {
    grammar_is_namespace, "a string of 1 to 63 lower-case letters, digits and hyphens, without a "
                          "leading or trailing hyphen"};

static const struct export_field namespace_fields[] = {
    FIELD("name", FORM_TEXT, name, .rule = &namespace_rule),
    FIELD("metadata", FORM_METADATA, metadata),
    FIELD_OBJECT("quotas", quota_fields),
    FIELD_IGNORED("revision"),
    FIELD_IGNORED("mode"),
    FIELD_IGNORED("created_at"),
    {0},
};

static bool write_format(const void *base, struct buffer *text)
{
    (void)base; /* The format version is a constant. */
    buffer_append_number(text, EXPORT_FORMAT);
    return true;
}

static const struct export_field header_fields[] = {
    FIELD_KIND,
    FIELD_OTHER("format", write_format),
    FIELD_OBJECT("namespace", namespace_fields),
    FIELD_LABEL("cluster_id", cluster_id),
    FIELD("revision", FORM_NUMBER, revision, .most = INT64_MAX),
    FIELD("time", FORM_TIME, time_ms),
    FIELD("read_only", FORM_BOOL, is_read_only),
    {0},
};
#undef FIELD_BASE

void export_header_write(const struct export_header *header, struct buffer *text)
{
    begin_line("header", text);
    export_fields_write(header_fields, header, text);
    buffer_append_byte(text, '}');
}

/* Check the format version first: for a file in a newer format, that is a more useful error than
 * "unknown field". */
static bool parse_header(const struct export_object *object, struct export_header *header)
{
    struct slice text = export_object_get(object, "format");
    int64_t format;

    if (text.size == 0) {
        return export_refuse(object, "format", "is required");
    }
    if (!jsontext_integer(text, &format) || format < 1 || format > EXPORT_FORMAT) {
        return export_refuse(object, "format",
                             "unknown format: this version of Holdfast reads format %u",
                             EXPORT_FORMAT);
    }
    return export_fields_parse(object, header_fields, header);
}

/* --- The end line --- */

static bool write_sha256(const void *base, struct buffer *text)
{
    char digits[2 * EXPORT_SHA256_BYTES + 1];

    hex_text(((const struct export_end *)base)->sha256, EXPORT_SHA256_BYTES, digits);
    buffer_append_format(text, "\"%s\"", digits);
    return true;
}

#define FIELD_BASE struct export_end
static const struct export_field end_fields[] = {
    FIELD_KIND,
    FIELD("lines", FORM_NUMBER, lines, .most = INT64_MAX, .flags = FIELD_IS_REQUIRED),
    FIELD_OTHER("sha256", write_sha256),
    {0},
};

void export_end_write(const struct export_end *end, struct buffer *text)
{
    begin_line("end", text);
    export_fields_write(end_fields, end, text);
    buffer_append_byte(text, '}');
}

static bool parse_end(const struct export_object *object, struct export_end *end)
{
    char digits[2 * EXPORT_SHA256_BYTES + 1] = "";
    struct slice text;

    if (!export_fields_parse(object, end_fields, end)) {
        return false;
    }
    if (export_object_string(object, "sha256", &text) && text.size == sizeof digits - 1) {
        memcpy(digits, text.data, text.size);
    }
    return hex_read(digits, end->sha256, sizeof end->sha256) ||
           export_refuse(object, "sha256", "must be a string of 64 hexadecimal digits");
}

/* --- Records --- */

void export_record_write(const struct import_record *record, struct buffer *text)
{
    const struct export_kind *kind = kinds[record->kind];

    export_prepare_task_kinds();
    begin_line(export_kind_name(record->kind), text);
    export_fields_write(kind->fields, record, text);
    if (kind->write_more != NULL) {
        kind->write_more(record, text);
    }
    buffer_append_byte(text, '}');
}

static bool parse_record(const struct export_object *object, struct slice name,
                         struct import_record *record)
{
    export_prepare_task_kinds();
    for (enum import_kind number = IMPORT_AGENT; number < IMPORT_KINDS; number++) {
        const struct export_kind *kind = kinds[number];

        if (slice_equals_string(name, kind->name)) {
            record->kind = number;
            return export_fields_parse(object, kind->fields, record) &&
                   (kind->finish == NULL || kind->finish(object, record));
        }
    }
    return export_refuse(object, "kind",
                         "must be header, agent, session, event, event_id, item, task, step, "
                         "schedule, erasure, deleted_session, answer or end");
}

/* --- Parsing a line of any kind --- */

static void forget_line(struct export_parser *parser)
{
    while (parser->n_used > 0) {
        struct buffer *buffer = &parser->buffers[--parser->n_used];

        if (buffer->size > KEPT_BUFFER_BYTES) {
            buffer_close(buffer);
        }
    }
}

static bool parse_line(const struct export_object *object, struct export_line *line)
{
    struct slice kind;

    if (!export_object_string(object, "kind", &kind)) {
        return false;
    }
    if (slice_equals_string(kind, "header")) {
        line->kind = EXPORT_LINE_HEADER;
        return parse_header(object, &line->header);
    }
    if (slice_equals_string(kind, "end")) {
        line->kind = EXPORT_LINE_END;
        return parse_end(object, &line->end);
    }
    line->kind = EXPORT_LINE_RECORD;
    return parse_record(object, kind, &line->record);
}

enum status export_line_parse(struct export_parser *parser, struct slice text,
                              struct export_line *line, struct export_refusal *refusal)
{
    struct export_object object;

    forget_line(parser);
    memset(line, 0, sizeof *line);
    return export_object_open(&object, parser, text, refusal) && parse_line(&object, line)
               ? STATUS_OK
               : STATUS_INVALID;
}

void export_parser_close(struct export_parser *parser)
{
    for (size_t i = 0; i < EXPORT_PARSER_BUFFERS; i++) {
        buffer_close(&parser->buffers[i]);
    }
    parser->n_used = 0;
}
