#include "storage/json/jsonwalk.h"

#include "storage/json/jsontext.h"

#define BLOCK_BYTES 16U

static struct slice after_byte(struct slice text)
{
    return text.size == 0 ? text : jsonwalk_start(slice_from(text, 1));
}

/* The length of the string at @place, including both quotes; 0 if it is unterminated. */
static size_t string_size(struct slice place)
{
    const uint8_t *end = place.data + place.size;
    const uint8_t *quote = place.data;

    while ((quote = memchr(quote + 1, '"', (size_t)(end - quote - 1))) != NULL) {
        const uint8_t *escapes = quote;

        while (escapes[-1] == '\\') { /* Stops at the opening quote at the latest. */
            escapes--;
        }
        if ((quote - escapes) % 2 == 0) {
            return (size_t)(quote + 1 - place.data);
        }
    }
    return 0;
}

/* Written without branches, so that the compiler can vectorize the loop. */
static bool has_quote_or_bracket(const uint8_t block[BLOCK_BYTES])
{
    uint8_t found = 0;

    for (unsigned i = 0; i < BLOCK_BYTES; i++) {
        const uint8_t curly = block[i] | ('[' ^ '{');

        found |= (uint8_t)((block[i] == '"') | (curly == '{') | (curly == '}'));
    }
    return found != 0;
}

/* The number of bytes that can be skipped at the start of an array: the bracket, and the following
 * full blocks that have no quote or bracket, as in an array of numbers. */
static size_t numbers_size(struct slice place)
{
    size_t size = 1;

    while (place.size - size >= BLOCK_BYTES && !has_quote_or_bracket(place.data + size)) {
        size += BLOCK_BYTES;
    }
    return size;
}

struct slice jsonwalk_skip(struct slice place)
{
    size_t depth = 0;
    size_t at = 0;

    while (at < place.size) {
        const uint8_t byte = place.data[at];
        const bool closes = byte == '}' || byte == ']';
        size_t size = 1;

        if (depth == 0 && (closes || byte == ',' || byte <= ' ')) {
            break;
        }
        if (byte == '"') {
            size = string_size(slice_from(place, at));
        } else if (byte == '[') {
            size = numbers_size(slice_from(place, at));
        }
        depth += byte == '{' || byte == '[';
        depth -= closes;
        at = size == 0 ? place.size : at + size;
    }
    return slice_from(place, at);
}

struct slice jsonwalk_first(struct slice place)
{
    const struct slice first = after_byte(place);

    return jsonwalk_kind(first) == '}' || jsonwalk_kind(first) == ']' ? slice_of(NULL, 0) : first;
}

struct slice jsonwalk_next(struct slice after)
{
    after = jsonwalk_start(after);
    return jsonwalk_kind(after) == ',' ? after_byte(after) : slice_of(NULL, 0);
}

struct slice jsonwalk_string(struct slice *place, struct buffer *scratch)
{
    const size_t size = jsonwalk_kind(*place) == '"' ? string_size(*place) : 0;
    const struct slice string = slice_of(place->data, size);

    *place = size == 0 ? string : slice_from(*place, size);
    return size == 0 ? string : jsontext_decode(string, scratch);
}

struct slice jsonwalk_name(struct slice *place, struct buffer *scratch)
{
    const struct slice name = jsonwalk_string(place, scratch);

    *place = after_byte(jsonwalk_start(*place));
    return name;
}

struct slice jsonwalk_member(struct slice place, struct slice name, struct buffer *scratch)
{
    place = jsonwalk_kind(place) == '{' ? jsonwalk_first(place) : slice_of(NULL, 0);
    while (place.size > 0 && !slice_equals(jsonwalk_name(&place, scratch), name)) {
        place = jsonwalk_next(jsonwalk_skip(place));
    }
    return place;
}
