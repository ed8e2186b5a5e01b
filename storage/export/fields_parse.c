/* Parses a JSON object into a struct, as described by a table of fields; see fields.h. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/core/check.h"
#include "base/core/limits.h"
#include "base/text/base64.h"
#include "base/text/grammar.h"
#include "base/text/suggestion.h"
#include "base/text/timestamp.h"
#include "base/text/utf8.h"
#include "storage/export/fields.h"
#include "storage/json/jsontext.h"
#include "storage/state/merge.h"

#define NAME_BYTES      64u /* Field names in error messages are truncated to this length. */
#define TIME_TEXT_BYTES 128u

/* --- Parse errors --- */

bool export_refuse(const struct export_object *object, const char *name, const char *format, ...)
{
    struct export_refusal *refusal = object->refusal;
    va_list arguments;

    /* The path and the name are both bounded, so this cannot be truncated. */
    (void)snprintf(refusal->field, sizeof refusal->field, "%s%s", object->path, name);
    va_start(arguments, format);
    /* A truncated message is acceptable. */
    (void)vsnprintf(refusal->detail, sizeof refusal->detail, format, arguments);
    va_end(arguments);
    return false;
}

/* Copy @name, replacing control characters with "?". Names in the file are untrusted, and error
 * messages are printed on terminals. */
static void copy_printable(struct slice name, char copy[NAME_BYTES + 1])
{
    size_t size = 0;

    name = utf8_cut(name, NAME_BYTES);
    while (name.size > 0) {
        uint32_t ignored;
        struct slice character = slice_of(name.data, utf8_decode(name, &ignored));

        if (!grammar_is_label(character)) {
            character = slice_of_string("?");
        }
        memcpy(copy + size, character.data, character.size);
        size += character.size;
        name = slice_from(name, character.size);
    }
    copy[size] = '\0';
}

static bool refuse_unknown(const struct export_object *object, const struct export_field *fields,
                           struct slice name)
{
    char printable[NAME_BYTES + 1];
    struct suggestion suggestion;
    const char *best;

    copy_printable(name, printable);
    suggestion_start(&suggestion, slice_of_string(printable));
    for (const struct export_field *field = fields; field->name != NULL; field++) {
        suggestion_consider(&suggestion, field->name);
    }
    best = suggestion_best(&suggestion);
    return best == NULL
               ? export_refuse(object, printable, "unknown field")
               : export_refuse(object, printable, "unknown field; did you mean \"%s\"?", best);
}

/* --- Members --- */

struct buffer *export_object_buffer(const struct export_object *object)
{
    struct export_parser *parser = object->parser;

    CHECK(parser->n_used < EXPORT_PARSER_BUFFERS);
    buffer_clear(&parser->buffers[parser->n_used]);
    return &parser->buffers[parser->n_used++];
}

/* Return the most recently acquired buffer to the parser's pool if it is still empty. */
static void return_unused(const struct export_object *object, const struct buffer *buffer)
{
    object->parser->n_used -= buffer->size == 0 ? 1 : 0;
}

static struct slice decode(const struct export_object *object, struct slice string)
{
    struct buffer *buffer = export_object_buffer(object);
    struct slice bytes = jsontext_decode(string, buffer);

    return_unused(object, buffer);
    return bytes;
}

static void add_member(struct export_object *object, struct jsontext *reader, struct slice name)
{
    struct export_member *member = &object->members[object->n_members++];
    struct buffer *buffer;

    member->name = decode(object, name);
    buffer = export_object_buffer(object);
    member->value = jsontext_take(reader, buffer);
    return_unused(object, buffer);
}

/* Split @text into members, and store up to EXPORT_MEMBERS of them. Any further members are only
 * checked for syntax. No table has that many fields, so such an object is later rejected for an
 * unknown member. */
static enum status split(struct export_object *object, struct slice text, struct error *error)
{
    struct jsontext_inside inside;
    struct jsontext reader;
    struct slice name;

    jsontext_begin(&reader, text);
    if (jsontext_peek(&reader) != '{') {
        (void)jsontext_skip(&reader); /* jsontext_finish() reports any error. */
        return jsontext_finish(&reader, error) == STATUS_OK
                   ? error_set(error, STATUS_INVALID, "the line is not a JSON object")
                   : STATUS_INVALID;
    }
    inside = jsontext_enter(&reader);
    while (jsontext_next(&reader, &inside, &name)) {
        if (object->n_members < EXPORT_MEMBERS) {
            add_member(object, &reader, name);
        } else {
            (void)jsontext_skip(&reader); /* jsontext_finish() reports any error. */
        }
    }
    return jsontext_finish(&reader, error);
}

bool export_object_open(struct export_object *object, struct export_parser *parser,
                        struct slice text, struct export_refusal *refusal)
{
    static const char first_line[] = "invalid JSON at line 1, ";
    struct error error;

    object->parser = parser;
    object->refusal = refusal;
    object->path[0] = '\0';
    object->n_members = 0;
    if (text.size > LIMIT_EXPORT_LINE_BYTES) {
        return export_refuse(object, "", "the line is longer than %u bytes",
                             LIMIT_EXPORT_LINE_BYTES);
    }
    if (split(object, text, &error) == STATUS_OK) {
        return true;
    }
    /* Strip "line 1" from the message: only the caller knows the line's number in the file. */
    return strncmp(error.text, first_line, sizeof first_line - 1) == 0
               ? export_refuse(object, "", "invalid JSON at %s", error.text + sizeof first_line - 1)
               : export_refuse(object, "", "%s", error.text);
}

bool export_object_enter(struct export_object *object, const struct export_object *outer,
                         const char *name, struct slice value)
{
    if (value.size == 0 || value.data[0] != '{') {
        (void)export_refuse(outer, name, "must be an object"); /* Always returns false. */
        return false;
    }
    if (!export_object_open(object, outer->parser, value, outer->refusal)) {
        return false;
    }
    /* Cannot be truncated. */
    (void)snprintf(object->path, sizeof object->path, "%.15s%.15s.", outer->path, name);
    return true;
}

static struct slice find(const struct export_object *object, const char *name)
{
    struct slice wanted = slice_of_string(name);

    for (size_t i = 0; i < object->n_members; i++) {
        if (slice_equals(object->members[i].name, wanted)) {
            return object->members[i].value;
        }
    }
    return slice_of(NULL, 0);
}

bool export_object_has(const struct export_object *object, const char *name)
{
    return find(object, name).size > 0;
}

struct slice export_object_get(const struct export_object *object, const char *name)
{
    struct slice value = find(object, name);

    return slice_equals_string(value, "null") ? slice_of(NULL, 0) : value;
}

bool export_object_string(const struct export_object *object, const char *name,
                          struct slice *string)
{
    struct slice value = export_object_get(object, name);

    *string = value;
    if (value.size == 0) {
        return true;
    }
    if (value.data[0] != '"') {
        return export_refuse(object, name, "must be a string");
    }
    *string = decode(object, value);
    return true;
}

/* Remove line breaks: PostgreSQL, MySQL and base64(1) wrap base64 after 76 characters. */
static struct slice without_line_breaks(const struct export_object *object, struct slice text)
{
    struct buffer *joined;

    if (text.size == 0 || memchr(text.data, '\n', text.size) == NULL) {
        return text;
    }
    joined = export_object_buffer(object);
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] != '\n' && text.data[i] != '\r') {
            buffer_append_byte(joined, text.data[i]);
        }
    }
    return buffer_slice(joined);
}

bool export_object_base64(const struct export_object *object, const char *name, struct slice *bytes)
{
    struct buffer *buffer = export_object_buffer(object);
    struct slice text;

    if (!export_object_string(object, name, &text)) {
        return false;
    }
    if (!base64_decode(BASE64_STANDARD, without_line_breaks(object, text), buffer)) {
        return export_refuse(object, name, "must be base64 with padding");
    }
    *bytes = buffer_slice(buffer);
    return true;
}

/* --- Parsing values that are present and not null --- */

static bool parse_text(const struct export_object *object, const struct export_field *field,
                       struct slice value, struct slice *text)
{
    if (value.data[0] == '"') {
        *text = decode(object, value);
        if (field->rule->is_valid(*text)) {
            return true;
        }
    }
    return export_refuse(object, field->name, "must be %s", field->rule->expected);
}

static bool parse_number(const struct export_object *object, const struct export_field *field,
                         struct slice value, uint64_t *number)
{
    bool is_negative;

    if (!jsontext_whole(value, &is_negative, number) || is_negative || *number < field->least ||
        *number > field->most) {
        return export_refuse(object, field->name,
                             "must be a whole number from %" PRIu64 " to %" PRIu64, field->least,
                             field->most);
    }
    return true;
}

static bool parse_time(const struct export_object *object, const struct export_field *field,
                       struct slice value, uint64_t *time_ms)
{
    char text[TIME_TEXT_BYTES] = "";
    int64_t ms;

    /* No unescaping is needed: compact JSON never escapes the characters of a timestamp. */
    if (value.data[0] == '"' && value.size <= sizeof text) {
        memcpy(text, value.data + 1, value.size - 2);
    }
    if (!timestamp_parse_signed(text, &ms) || ms > (int64_t)LIMIT_TIME_MS) {
        return export_refuse(object, field->name,
                             "must be a time before the year 10000 with its offset from UTC, "
                             "like " TIMESTAMP_EXAMPLE);
    }
    /* Clamp to 1, because 0 is reserved for "no time". */
    *time_ms = ms < 1 ? 1 : (uint64_t)ms;
    return true;
}

static bool parse_bool(const struct export_object *object, const struct export_field *field,
                       struct slice value, bool *flag)
{
    *flag = slice_equals_string(value, "true");
    return *flag || slice_equals_string(value, "false") ||
           export_refuse(object, field->name, "must be true or false");
}

static bool parse_word(const struct export_object *object, const struct export_field *field,
                       struct slice value, unsigned *number)
{
    struct buffer *list;

    for (unsigned i = 0; value.data[0] == '"' && field->words[i] != NULL; i++) {
        if (slice_equals_string(slice_of(value.data + 1, value.size - 2), field->words[i])) {
            *number = i;
            return true;
        }
    }
    list = export_object_buffer(object);
    for (const char *const *word = field->words; *word != NULL; word++) {
        const char *separator = word[1] == NULL ? " or " : ", ";

        buffer_append_format(list, "%s\"%s\"", word == field->words ? "" : separator, *word);
    }
    return export_refuse(object, field->name, "must be %.*s", (int)list->size,
                         (const char *)list->data);
}

static bool parse_json(const struct export_object *object, const struct export_field *field,
                       struct slice value, struct slice *json)
{
    struct error error;

    *json = value;
    if (field->form != FORM_JSON && value.data[0] != '{') {
        return export_refuse(object, field->name, "must be an object");
    }
    if (field->form == FORM_METADATA) {
        return slice_equals_string(value, "{}") ||
               merge_check_metadata(value, NULL, &error) == STATUS_OK ||
               export_refuse(object, field->name, "%s", error.text);
    }
    return value.size <= field->most ||
           export_refuse(object, field->name, "is larger than %" PRIu64 " bytes as compact JSON",
                         field->most);
}

static bool parse_value(const struct export_object *object, const struct export_field *field,
                        struct slice value, void *base)
{
    void *place = (uint8_t *)base + field->offset;

    switch (field->form) {
    case FORM_TEXT:
        return parse_text(object, field, value, place);
    case FORM_NUMBER:
        return parse_number(object, field, value, place);
    case FORM_TIME:
        return parse_time(object, field, value, place);
    case FORM_BOOL:
        return parse_bool(object, field, value, place);
    case FORM_WORD:
        return parse_word(object, field, value, place);
    case FORM_JSON:
    case FORM_DOCUMENT:
    case FORM_METADATA:
        return parse_json(object, field, value, place);
    case FORM_OBJECT:
        return export_object_parse(object, field->name, value, field->inside, base);
    case FORM_OTHER:
        break;
    }
    return true;
}

static bool set_default(const struct export_object *object, const struct export_field *field,
                        void *base)
{
    void *place = (uint8_t *)base + field->offset;

    if ((field->flags & FIELD_IS_REQUIRED) != 0) {
        return export_refuse(object, field->name, "is required");
    }
    if (field->form == FORM_NUMBER) {
        *(uint64_t *)place = field->otherwise;
    } else if (field->form == FORM_WORD) {
        *(unsigned *)place = (unsigned)field->otherwise;
    } else if (field->form == FORM_BOOL) {
        *(bool *)place = field->otherwise != 0;
    } else if (field->form == FORM_DOCUMENT || field->form == FORM_METADATA) {
        *(struct slice *)place = slice_of_string("{}");
    }
    return field->form != FORM_OBJECT ||
           export_object_parse(object, field->name, slice_of_string("{}"), field->inside, base);
}

/* --- Objects --- */

/* Store each member's value in @values at the index of its field. Members usually come in table
 * order, so each search resumes where the previous one ended. */
static bool sort_values(const struct export_object *object, const struct export_field *fields,
                        struct slice values[EXPORT_MEMBERS])
{
    size_t at = 0;

    for (size_t i = 0; i < object->n_members; i++) {
        const struct export_member *member = &object->members[i];
        size_t first = at;

        while (!slice_equals_string(member->name, fields[at].name)) {
            at = fields[at + 1].name == NULL ? 0 : at + 1;
            if (at == first) {
                return refuse_unknown(object, fields, member->name);
            }
        }
        CHECK(at < EXPORT_MEMBERS - 1);
        values[at] = member->value;
    }
    return true;
}

bool export_fields_parse(const struct export_object *object, const struct export_field *fields,
                         void *base)
{
    struct slice values[EXPORT_MEMBERS] = {{NULL, 0}};
    bool is_valid = sort_values(object, fields, values);

    for (size_t i = 0; is_valid && fields[i].name != NULL; i++) {
        if ((fields[i].flags & FIELD_IS_COMPUTED) != 0) {
            continue;
        }
        is_valid = values[i].size == 0 || slice_equals_string(values[i], "null")
                       ? set_default(object, &fields[i], base)
                       : parse_value(object, &fields[i], values[i], base);
    }
    return is_valid;
}

bool export_object_parse(const struct export_object *outer, const char *name, struct slice value,
                         const struct export_field *fields, void *base)
{
    struct export_object inner;

    return export_object_enter(&inner, outer, name, value) &&
           export_fields_parse(&inner, fields, base);
}
