#include "storage/json/outline.h"

#include <float.h>
#include <math.h>

#include "base/core/check.h"
#include "storage/json/document.h"
#include "storage/json/jsontext.h"

/* The reader, with scratch buffers for decoded names and values. */
struct parser {
    struct jsontext reader;
    struct buffer name;
    struct buffer text;
    bool is_bounded;
    bool is_response;
};

static const struct outline *find(const struct outline *outline, struct slice name)
{
    if (outline == NULL) {
        return NULL;
    }
    while (outline->name != NULL && !slice_equals_string(name, outline->name)) {
        outline++;
    }
    return outline->name == NULL ? NULL : outline;
}

static json_t *string_of(struct slice bytes)
{
    json_t *string =
        json_stringn_nocheck(bytes.size == 0 ? "" : (const char *)bytes.data, bytes.size);

    CHECK(string != NULL);
    return string;
}

static json_t *parse_text(struct parser *parser)
{
    struct slice text = jsontext_take(&parser->reader, &parser->text);

    return text.size == 0 ? NULL : string_of(text);
}

/* Numbers beyond the range of a double are clamped, so that the caller can reject them with an
 * error that names the field. */
static json_t *real_of(struct slice number, struct buffer *text)
{
    double real;

    buffer_clear(text);
    buffer_append_slice(text, number);
    buffer_append_byte(text, 0);
    real = document_read_real((const char *)text->data);
    return json_real(isfinite(real) ? real : copysign(DBL_MAX, real));
}

/* Parse a scalar value. A string may contain unpaired surrogates, as in jsontext_decode(). */
static json_t *parse_token(struct parser *parser)
{
    struct slice text = jsontext_skip(&parser->reader);
    int64_t integer;

    if (text.size == 0) {
        return NULL;
    }
    switch (text.data[0]) {
    case '"':
        return string_of(jsontext_decode(text, &parser->text));
    case 't':
        return json_true();
    case 'f':
        return json_false();
    case 'n':
        return json_null();
    default:
        return jsontext_integer(text, &integer) ? json_integer(integer)
                                                : real_of(text, &parser->text);
    }
}

static json_t *parse(struct parser *parser, const struct outline *expected);

/* Parse the next value into @object under @name, which is still quoted. Returns false on error. */
static bool parse_member(struct parser *parser, const struct outline *outline, struct slice name,
                         json_t *object)
{
    struct slice key = jsontext_decode(name, &parser->name);
    const struct outline *member = find(outline, key);
    json_t *value = member != NULL && member->kind == OUTLINE_IS_TEXT ? parse_text(parser)
                                                                      : parse(parser, member);

    if (value == NULL) {
        return false;
    }
    /* Decode the name again, because parsing the value may have overwritten parser->name. */
    key = jsontext_decode(name, &parser->name);
    CHECK(json_object_setn_new_nocheck(object, (const char *)key.data, key.size, value) == 0);
    return true;
}

/* The maximum number of members to keep for the object or array whose first byte is @first. */
static size_t room_of(const struct parser *parser, const struct outline *expected, uint8_t first)
{
    enum outline_kind kind = first == '{' ? OUTLINE_IS_OBJECT : OUTLINE_IS_ARRAY;

    if (!parser->is_bounded) {
        return SIZE_MAX;
    }
    return expected != NULL && expected->kind == kind ? expected->most + 1 : 0;
}

/* Parse the next value. @expected is its entry in the outline, or NULL if it has none. Recursive;
 * jsontext_enter() limits the depth. */
static json_t *parse(struct parser *parser, const struct outline *expected)
{
    const struct outline element = OUTLINE_OBJECT("", expected == NULL ? NULL : expected->inside);
    uint8_t first = jsontext_peek(&parser->reader);
    size_t room = room_of(parser, expected, first);
    struct jsontext_inside inside;
    struct slice name;
    json_t *whole;
    bool is_good = true;

    if (first != '{' && first != '[') {
        return parse_token(parser);
    }
    whole = first == '{' ? json_object() : json_array();
    inside = jsontext_enter(&parser->reader);
    for (size_t n = 0; is_good && jsontext_next(&parser->reader, &inside, &name); n++) {
        if (n >= room) {
            is_good = jsontext_skip(&parser->reader).size > 0;
        } else if (first == '{') {
            is_good = parse_member(parser, element.inside, name, whole);
        } else {
            /* Parse an array element, expecting an object if the outline lists its fields. */
            json_t *value = parse(parser, element.inside == NULL ? NULL : &element);

            is_good = json_array_append_new(whole, value) == 0;
        }
    }
    if (!is_good) {
        json_decref(whole);
        return NULL;
    }
    return whole;
}

static enum status parse_document(struct parser parser, struct slice text,
                                  const struct outline *outline, json_t **value,
                                  struct error *error)
{
    const struct outline whole = OUTLINE_OBJECT("", outline);
    enum status status;
    json_t *parsed;

    jsontext_begin(&parser.reader, text);
    if (parser.is_response) {
        jsontext_allow_envelope(&parser.reader);
    }
    parsed = parse(&parser, &whole);
    status = jsontext_finish(&parser.reader, error);
    if (status == STATUS_OK) {
        *value = parsed;
    } else {
        json_decref(parsed);
    }
    buffer_close(&parser.name);
    buffer_close(&parser.text);
    return status;
}

enum status outline_parse(struct slice text, const struct outline *outline, json_t **value,
                          struct error *error)
{
    return parse_document((struct parser){.is_bounded = true}, text, outline, value, error);
}

enum status outline_parse_all(struct slice text, const struct outline *outline, json_t **value,
                              struct error *error)
{
    return parse_document((struct parser){.is_bounded = false}, text, outline, value, error);
}

enum status outline_parse_response(struct slice text, const struct outline *outline, json_t **value,
                                   struct error *error)
{
    return parse_document((struct parser){.is_response = true}, text, outline, value, error);
}

/* --- Writing --- */

static void write_members(const json_t *object, const struct outline *outline, struct buffer *text)
{
    json_t *walked = (json_t *)object; /* Safe cast: iterating does not modify the object. */
    const char *lead = "{";

    for (void *iter = json_object_iter(walked); iter != NULL;
         iter = json_object_iter_next(walked, iter)) {
        struct slice name = slice_of(json_object_iter_key(iter), json_object_iter_key_len(iter));
        const json_t *value = json_object_iter_value(iter);
        const struct outline *member = find(outline, name);

        buffer_append_string(text, lead);
        lead = ",";
        document_write_string(name, text);
        buffer_append_byte(text, ':');
        if (member != NULL && member->kind == OUTLINE_IS_TEXT) {
            buffer_append(text, json_string_value(value), json_string_length(value));
        } else {
            outline_write(value, member == NULL ? NULL : member->inside, text);
        }
    }
    buffer_append_string(text, json_object_size(object) == 0 ? "{}" : "}");
}

void outline_write(const json_t *value, const struct outline *outline, struct buffer *text)
{
    if (outline != NULL && json_is_object(value)) {
        write_members(value, outline, text);
    } else if (outline != NULL && json_is_array(value)) {
        buffer_append_byte(text, '[');
        for (size_t i = 0; i < json_array_size(value); i++) {
            buffer_append_string(text, i == 0 ? "" : ",");
            outline_write(json_array_get(value, i), outline, text);
        }
        buffer_append_byte(text, ']');
    } else {
        document_write(value, text);
    }
}
