/* Writes a struct as a JSON object, as described by a table of fields; see fields.h. */
#include "base/core/limits.h"
#include "base/text/base64.h"
#include "base/text/timestamp.h"
#include "storage/export/fields.h"
#include "storage/json/document.h"

static void write_quoted(const char *word, struct buffer *text)
{
    buffer_append_byte(text, '"');
    buffer_append_string(text, word);
    buffer_append_byte(text, '"');
}

void export_write_base64(struct slice bytes, struct buffer *text)
{
    buffer_append_byte(text, '"');
    base64_encode(BASE64_STANDARD, bytes, text);
    buffer_append_byte(text, '"');
}

static void write_time(uint64_t time_ms, struct buffer *text)
{
    char formatted[TIMESTAMP_BYTES];

    if (time_ms == 0) {
        buffer_append_string(text, "null");
        return;
    }
    timestamp_format(time_ms < LIMIT_TIME_MS ? time_ms : LIMIT_TIME_MS, formatted);
    write_quoted(formatted, text);
}

static bool write_number(const struct export_field *field, uint64_t number, struct buffer *text)
{
    if (number == 0 && (field->flags & FIELD_IS_RARE) != 0) {
        return false;
    }
    if (number == 0 && field->least > 0) {
        buffer_append_string(text, "null");
    } else {
        buffer_append_number(text, number);
    }
    return true;
}

static void write_slice(enum export_form form, struct slice value, struct buffer *text)
{
    if (value.size == 0) {
        buffer_append_string(text, form == FORM_TEXT || form == FORM_JSON ? "null" : "{}");
    } else if (form == FORM_TEXT) {
        document_write_string(value, text);
    } else {
        buffer_append_slice(text, value);
    }
}

/* Append the field's value. Returns false if the member should be omitted. */
static bool write_value(const struct export_field *field, const void *base, struct buffer *text)
{
    const void *value = (const uint8_t *)base + field->offset;

    switch (field->form) {
    case FORM_TEXT:
    case FORM_JSON:
    case FORM_DOCUMENT:
    case FORM_METADATA:
        if (((const struct slice *)value)->size == 0 && (field->flags & FIELD_IS_RARE) != 0) {
            return false;
        }
        write_slice(field->form, *(const struct slice *)value, text);
        break;
    case FORM_NUMBER:
        return write_number(field, *(const uint64_t *)value, text);
    case FORM_TIME:
        write_time(*(const uint64_t *)value, text);
        break;
    case FORM_BOOL:
        if (!*(const bool *)value && (field->flags & FIELD_IS_RARE) != 0) {
            return false;
        }
        buffer_append_string(text, *(const bool *)value ? "true" : "false");
        break;
    case FORM_WORD:
        write_quoted(field->words[*(const unsigned *)value], text);
        break;
    case FORM_OBJECT:
        export_write_object(field->inside, base, text);
        break;
    case FORM_OTHER:
        return field->write(base, text);
    }
    return true;
}

void export_write_object(const struct export_field *fields, const void *base, struct buffer *text)
{
    buffer_append_byte(text, '{');
    export_fields_write(fields, base, text);
    buffer_append_byte(text, '}');
}

void export_fields_write(const struct export_field *fields, const void *base, struct buffer *text)
{
    for (const struct export_field *field = fields; field->name != NULL; field++) {
        size_t before = text->size;

        if (field->form == FORM_OTHER && field->write == NULL) {
            continue;
        }
        if (text->data[before - 1] != '{') {
            buffer_append_byte(text, ',');
        }
        write_quoted(field->name, text);
        buffer_append_byte(text, ':');
        if (!write_value(field, base, text)) {
            text->size = before;
        }
    }
}
