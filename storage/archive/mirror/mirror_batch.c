#include "storage/archive/mirror/mirror_batch.h"

#include <endian.h>
#include <string.h>

#include "base/core/check.h"
#include "base/text/utf8.h"

/* What a file for COPY begins with (PostgreSQL's manual, "COPY", binary format): the signature,
 * flags, and the size of an extension. */
static const uint8_t header[] = {'P', 'G', 'C', 'O', 'P', 'Y', '\n', 0xff, '\r', '\n',
                                 0,   0,   0,   0,   0,   0,   0,    0,    0};
#define TRAILER       (-1)
#define EPOCH_MS      946684800000ll /* 2000-01-01: where PostgreSQL's times begin. */
#define JSONB_VERSION 1
#define MAX_NUMBER    500 /* Characters of one in JSON: numeric takes more than these ... */
#define MAX_EXPONENT  3   /* ... with an exponent of so many digits. */
#define EMPTY_OBJECT  "{}"

/* --- JSON --- */

/* Is at @i the escape of half a surrogate pair, whose third digit is from @first to @last? */
static bool is_half(struct slice json, size_t i, char first, char last)
{
    uint8_t digit;

    if (i + 6 > json.size || json.data[i] != '\\' || json.data[i + 1] != 'u' ||
        (json.data[i + 2] | 0x20) != 'd') {
        return false;
    }
    digit = json.data[i + 3] | 0x20; /* Small letters; leaves digits as they are. */
    return digit >= (uint8_t)first && digit <= (uint8_t)last;
}

/* The size of the escape at @i. U+0000 and what is only half a pair do not fit. */
static size_t skip_escape(struct slice json, size_t i, bool *fits)
{
    if (is_half(json, i, '8', 'b') && is_half(json, i + 6, 'c', 'f')) {
        return 12;
    }
    *fits = *fits && !is_half(json, i, '8', 'f') &&
            !slice_starts_with(slice_from(json, i), slice_of_string("\\u0000"));
    return 2;
}

/* The end of the string that begins at @i. */
static size_t skip_string(struct slice json, size_t i, bool *fits)
{
    i++;
    while (i < json.size && json.data[i] != '"') {
        i += json.data[i] == '\\' ? skip_escape(json, i, fits) : 1;
    }
    return i;
}

static bool is_of_number(uint8_t c)
{
    return (c >= '0' && c <= '9') || c == '-' || c == '+' || c == '.' || c == 'e' || c == 'E';
}

/* Behind the number that begins at @i. */
static size_t skip_number(struct slice json, size_t i, bool *fits)
{
    size_t first = i;
    size_t exponent = 0;

    for (; i < json.size && is_of_number(json.data[i]); i++) {
        bool is_digit = json.data[i] >= '0' && json.data[i] <= '9';

        if (json.data[i] == 'e' || json.data[i] == 'E') {
            exponent = 1;
        } else if (exponent > 0 && is_digit) {
            exponent++;
        }
    }
    *fits = *fits && i - first <= MAX_NUMBER && exponent <= MAX_EXPONENT + 1;
    return i;
}

bool mirror_batch_fits_jsonb(struct slice json)
{
    bool fits = true;

    for (size_t i = 0; i < json.size && fits; i++) {
        if (json.data[i] == '"') {
            i = skip_string(json, i, &fits);
        } else if (json.data[i] == '-' || (json.data[i] >= '0' && json.data[i] <= '9')) {
            i = skip_number(json, i, &fits) - 1;
        }
    }
    return fits;
}

/* --- Fields --- */

static void put_i16(struct buffer *rows, int16_t number)
{
    uint16_t big_endian = htobe16((uint16_t)number);

    buffer_append(rows, &big_endian, sizeof big_endian);
}

static void put_i32(struct buffer *rows, int32_t number)
{
    uint32_t big_endian = htobe32((uint32_t)number);

    buffer_append(rows, &big_endian, sizeof big_endian);
}

static void put_null(struct buffer *rows)
{
    put_i32(rows, -1);
}

static void put_bytes(struct buffer *rows, struct slice bytes)
{
    put_i32(rows, (int32_t)bytes.size); /* A row is far below that (limits.h). */
    buffer_append_slice(rows, bytes);
}

static void put_text_or_null(struct buffer *rows, struct slice text)
{
    if (text.size == 0) {
        put_null(rows);
    } else {
        put_bytes(rows, text);
    }
}

/* PostgreSQL refuses a text with NUL or a lone surrogate, and with it the whole batch. */
static void put_repaired_text_or_null(struct buffer *rows, struct slice text)
{
    struct buffer repaired = BUFFER_EMPTY;

    utf8_append_repaired(&repaired, text);
    put_text_or_null(rows, buffer_slice(&repaired));
    buffer_close(&repaired);
}

static void put_bool(struct buffer *rows, bool value)
{
    put_i32(rows, 1);
    buffer_append_byte(rows, value ? 1 : 0);
}

static void put_i64(struct buffer *rows, int64_t number)
{
    uint64_t big_endian = htobe64((uint64_t)number);

    put_i32(rows, sizeof big_endian);
    buffer_append(rows, &big_endian, sizeof big_endian);
}

static void put_number(struct buffer *rows, uint64_t number)
{
    put_i64(rows, number > INT64_MAX ? INT64_MAX : (int64_t)number);
}

static void put_number_or_null(struct buffer *rows, uint64_t number)
{
    if (number == 0) {
        put_null(rows);
    } else {
        put_number(rows, number);
    }
}

static void put_time(struct buffer *rows, uint64_t time_ms)
{
    put_i64(rows, ((int64_t)time_ms - EPOCH_MS) * 1000);
}

static void put_time_or_null(struct buffer *rows, uint64_t time_ms)
{
    if (time_ms == 0) {
        put_null(rows);
    } else {
        put_time(rows, time_ms);
    }
}

/* @fits: as mirror_batch_fits_jsonb(). */
static void put_json(struct buffer *rows, struct slice json, bool fits)
{
    if (!fits) {
        put_null(rows);
        return;
    }
    put_i32(rows, (int32_t)json.size + 1);
    buffer_append_byte(rows, JSONB_VERSION);
    buffer_append_slice(rows, json);
}

/* --- Rows --- */

static struct buffer *begin_row(struct mirror_batch *batch, enum mirror_table table, int16_t fields)
{
    struct buffer *rows = &batch->rows[table];

    if (rows->size == 0) {
        buffer_append(rows, header, sizeof header);
    }
    batch->n_rows[table]++;
    put_i16(rows, fields);
    return rows;
}

/* The JSON columns of a row so far. */
struct documents {
    const char *names[3];
    struct slice texts[3]; /* Empty: null. */
    size_t n;
    bool needs_raw;
};

static void put_document(struct buffer *rows, const struct mirror_column *column, struct slice json,
                         struct documents *documents)
{
    bool fits = mirror_batch_fits_jsonb(json);

    if (json.size == 0 && column->type == COLUMN_OBJECT) {
        json = slice_of_string(EMPTY_OBJECT);
    }
    CHECK(documents->n < sizeof documents->texts / sizeof *documents->texts);
    documents->names[documents->n] = column->name;
    documents->texts[documents->n++] = json;
    documents->needs_raw = documents->needs_raw || !fits;
    put_json(rows, json, fits && json.size > 0);
}

/* Several documents become one object. */
static void put_raw(struct buffer *rows, const struct documents *documents)
{
    struct buffer raw = BUFFER_EMPTY;

    if (!documents->needs_raw || documents->n == 1) {
        put_text_or_null(rows, documents->needs_raw ? documents->texts[0] : slice_of(NULL, 0));
        return;
    }
    for (size_t i = 0; i < documents->n; i++) {
        buffer_append_format(&raw, "%s\"%s\":", i == 0 ? "{" : ",", documents->names[i]);
        buffer_append_slice(&raw, documents->texts[i].size == 0 ? slice_of_string("null")
                                                                : documents->texts[i]);
    }
    buffer_append_byte(&raw, '}');
    put_bytes(rows, buffer_slice(&raw));
    buffer_close(&raw);
}

static void put_optional(struct buffer *rows, const struct slice *bytes)
{
    if (bytes == NULL) {
        put_null(rows);
    } else {
        put_bytes(rows, *bytes);
    }
}

static void put_column(struct buffer *rows, const struct mirror_column *column, const void *value,
                       struct documents *documents)
{
    switch (column->type) {
    case COLUMN_NAME:
    case COLUMN_TEXT:
        put_bytes(rows, *(const struct slice *)value);
        break;
    case COLUMN_TEXT_OR_NULL:
        put_text_or_null(rows, *(const struct slice *)value);
        break;
    case COLUMN_MESSAGE:
        put_repaired_text_or_null(rows, *(const struct slice *)value);
        break;
    case COLUMN_WORD:
        put_bytes(rows, slice_of_string(column->words[*(const unsigned *)value]));
        break;
    case COLUMN_NUMBER:
        put_number(rows, *(const uint64_t *)value);
        break;
    case COLUMN_NUMBER_OR_NULL:
        put_number_or_null(rows, *(const uint64_t *)value);
        break;
    case COLUMN_TIME:
        put_time(rows, *(const uint64_t *)value);
        break;
    case COLUMN_TIME_OR_NULL:
        put_time_or_null(rows, *(const uint64_t *)value);
        break;
    case COLUMN_BOOL:
        put_bool(rows, *(const bool *)value);
        break;
    case COLUMN_BYTES:
        put_optional(rows, *(const struct slice *const *)value);
        break;
    case COLUMN_JSON:
    case COLUMN_OBJECT:
        put_document(rows, column, *(const struct slice *)value, documents);
        break;
    case COLUMN_RAW:
        put_raw(rows, documents);
        break;
    }
}

static void put_record(struct mirror_batch *batch, enum mirror_table table,
                       const struct mirror_record *record)
{
    const struct mirror_layout *layout = &mirror_layouts[table];
    struct buffer *rows = begin_row(batch, table, (int16_t)layout->n_columns);
    struct documents documents = {.n = 0};

    for (size_t i = 0; i < layout->n_columns; i++) {
        const struct mirror_column *column = &layout->columns[i];

        put_column(rows, column, (const uint8_t *)record + column->offset, &documents);
    }
}

static void put_namespace(void *data, const struct namespace_row *row)
{
    put_record(data, MIRROR_NEW_NAMESPACES, &(struct mirror_record){.space = *row});
}

static void drop_namespace(void *data, struct slice name)
{
    put_bytes(begin_row(data, MIRROR_GONE_NAMESPACES, 1), name);
}

static void put_session(void *data, const struct mirror_namespace *ns,
                        const struct session_row *row)
{
    put_record(data, MIRROR_NEW_SESSIONS, &(struct mirror_record){.ns = *ns, .session = *row});
}

static void drop_session(void *data, const struct mirror_namespace *ns, struct slice id)
{
    struct buffer *rows = begin_row(data, MIRROR_GONE_SESSIONS, 2);

    put_bytes(rows, ns->name);
    put_bytes(rows, id);
}

static void put_event(void *data, const struct mirror_namespace *ns,
                      const struct session_row *session, const struct event_row *row)
{
    put_record(data, MIRROR_NEW_EVENTS,
               &(struct mirror_record){.ns = *ns, .session = *session, .event = *row});
}

static void cut_events(void *data, const struct mirror_namespace *ns, struct slice session_id,
                       uint64_t after_seq, uint64_t before_seq)
{
    struct buffer *rows = begin_row(data, MIRROR_GONE_EVENTS, 4);

    put_bytes(rows, ns->name);
    put_bytes(rows, session_id);
    put_number(rows, after_seq);
    put_number(rows, before_seq);
}

static void put_item(void *data, const struct mirror_namespace *ns, const struct item_row *row)
{
    struct mirror_record record = {.ns = *ns, .item = *row};

    if (row->content == CONTENT_JSON) {
        record.item.content_type = slice_of_string(CONTENT_JSON_TYPE);
    } else {
        record.item.value = slice_of(NULL, 0);
        record.bytes = &row->value; /* Empty is not NULL. */
    }
    put_record(data, MIRROR_NEW_ITEMS, &record);
}

static void drop_item(void *data, const struct mirror_namespace *ns, struct slice key)
{
    struct buffer *rows = begin_row(data, MIRROR_GONE_ITEMS, 2);

    put_bytes(rows, ns->name);
    put_bytes(rows, key);
}

static void put_agent(void *data, const struct mirror_namespace *ns, const struct agent_row *row)
{
    put_record(data, MIRROR_NEW_AGENTS, &(struct mirror_record){.ns = *ns, .agent = *row});
}

static void drop_agent(void *data, const struct mirror_namespace *ns, struct slice id)
{
    struct buffer *rows = begin_row(data, MIRROR_GONE_AGENTS, 2);

    put_bytes(rows, ns->name);
    put_bytes(rows, id);
}

static void put_task(void *data, const struct mirror_namespace *ns, const struct task_row *row,
                     const struct task_values *values)
{
    put_record(data, MIRROR_NEW_TASKS,
               &(struct mirror_record){.ns = *ns, .task = *row, .values = *values});
}

static void drop_task(void *data, const struct mirror_namespace *ns, struct slice id)
{
    struct buffer *rows = begin_row(data, MIRROR_GONE_TASKS, 2);

    put_bytes(rows, ns->name);
    put_bytes(rows, id);
}

/* --- Life --- */

void mirror_batch_open(struct mirror_batch *batch)
{
    *batch = (struct mirror_batch){
        .sink = {.data = batch,
                 .put_namespace = put_namespace,
                 .drop_namespace = drop_namespace,
                 .put_session = put_session,
                 .drop_session = drop_session,
                 .put_event = put_event,
                 .cut_events = cut_events,
                 .put_item = put_item,
                 .drop_item = drop_item,
                 .put_agent = put_agent,
                 .drop_agent = drop_agent,
                 .put_task = put_task,
                 .drop_task = drop_task},
    };
}

void mirror_batch_clear(struct mirror_batch *batch)
{
    for (size_t i = 0; i < MIRROR_TABLES; i++) {
        buffer_clear(&batch->rows[i]);
        batch->n_rows[i] = 0;
    }
}

void mirror_batch_close(struct mirror_batch *batch)
{
    for (size_t i = 0; i < MIRROR_TABLES; i++) {
        buffer_close(&batch->rows[i]);
    }
}

uint64_t mirror_batch_count(const struct mirror_batch *batch, enum mirror_table table)
{
    return batch->n_rows[table];
}

struct slice mirror_batch_data(struct mirror_batch *batch, enum mirror_table table)
{
    put_i16(&batch->rows[table], TRAILER);
    return buffer_slice(&batch->rows[table]);
}
