#include "storage/json/jsontext.h"

#include <endian.h>

#include <xxhash.h>

#include "base/core/check.h"
#include "base/core/limits.h"
#include "base/text/utf8.h"
#include "storage/json/document.h"

#define TOO_DEEP "nested too deeply"

static void refuse(struct jsontext *reader, size_t at, const char *refusal)
{
    if (reader->refusal == NULL) {
        reader->refusal = refusal;
        reader->at = at;
    }
}

/* Return the byte at @at, or 0 past the end. No JSON token contains a NUL byte. */
static uint8_t byte_at(const struct jsontext *reader, size_t at)
{
    return at < reader->text.size ? reader->text.data[at] : 0;
}

void jsontext_begin(struct jsontext *reader, struct slice text)
{
    struct slice mark = slice_of_string("\xef\xbb\xbf");

    *reader = (struct jsontext){.text = text};
    if (slice_starts_with(text, mark)) {
        reader->text = slice_from(text, mark.size);
    }
}

void jsontext_allow_envelope(struct jsontext *reader)
{
    /* Double the depth limit, which is far more than any response needs. */
    reader->spare_levels = LIMIT_JSON_DEPTH;
}

/* --- Tokens --- */

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static bool is_hex(uint8_t c)
{
    uint8_t lower = c | 0x20;

    return is_digit(c) || (lower >= 'a' && lower <= 'f');
}

uint8_t jsontext_peek(struct jsontext *reader)
{
    if (reader->refusal != NULL) {
        return 0;
    }
    while (is_space(byte_at(reader, reader->at))) {
        reader->at++;
        reader->n_loose++;
    }
    return byte_at(reader, reader->at);
}

/* Return the length of the escape sequence at @at, or 0 after recording an error. */
static size_t skip_escape(struct jsontext *reader, size_t at)
{
    uint8_t letter = byte_at(reader, at + 1);

    if (letter == 'u') {
        for (size_t i = 2; i < 6; i++) {
            if (!is_hex(byte_at(reader, at + i))) {
                refuse(reader, at, "\\u must be followed by four hexadecimal digits");
                return 0;
            }
        }
        reader->n_loose++;
        return 6;
    }
    if (letter == 0 || strchr("\"\\/bfnrt", letter) == NULL) {
        refuse(reader, at, "unknown escape sequence in a string");
        return 0;
    }
    reader->n_loose += letter == '/' ? 1 : 0;
    return 2;
}

/* Validate the escape, control character or non-ASCII character at @at in a string. Returns its
 * length, or 0 after recording an error. */
static size_t skip_special(struct jsontext *reader, size_t at)
{
    uint8_t c = reader->text.data[at];
    uint32_t character;
    size_t size;

    if (c == '\\') {
        return skip_escape(reader, at);
    }
    if (c < 0x20) {
        refuse(reader, at, "control character in a string: write it as an escape, such as \\n");
        return 0;
    }
    size = utf8_decode(slice_from(reader->text, at), &character);
    if (size == 0) {
        refuse(reader, at, "invalid UTF-8: the text must be encoded as UTF-8");
    }
    return size;
}

/* Return the offset of the first quote, backslash, control character or non-ASCII byte from @at on.
 * Stops early when fewer than eight bytes remain.
 *
 * Tests eight bytes at a time: subtracting a constant from each byte sets the high bit of the bytes
 * that are smaller. A borrow can also set that bit in later bytes, which is harmless, because only
 * the first marked byte is used. */
static size_t skip_ordinary(struct slice text, size_t at)
{
    const uint64_t ones = UINT64_MAX / 0xff;

    for (; text.size - at >= sizeof(uint64_t); at += sizeof(uint64_t)) {
        uint64_t word;
        uint64_t marks;

        memcpy(&word, text.data + at, sizeof word);
        word = le64toh(word);
        marks = word | (word - ones * 0x20) | ((word ^ ones * '"') - ones) |
                ((word ^ ones * '\\') - ones);
        marks &= ones * 0x80;
        if (marks != 0) {
            return at + (size_t)__builtin_ctzll(marks) / 8;
        }
    }
    return at;
}

static void skip_string(struct jsontext *reader)
{
    const uint8_t *data = reader->text.data;
    size_t first = reader->at;
    size_t at = first + 1;

    while ((at = skip_ordinary(reader->text, at)) < reader->text.size) {
        uint8_t c = data[at];
        size_t size = 1;

        if (c == '"') {
            reader->at = at + 1;
            return;
        }
        if (c < 0x20 || c == '\\' || c >= 0x80) {
            size = skip_special(reader, at);
        }
        if (size == 0) {
            return;
        }
        at += size;
    }
    refuse(reader, first, "unterminated string");
}

/* Skip one or more digits, and return the offset after them. */
static size_t skip_digits(struct jsontext *reader, size_t at)
{
    if (!is_digit(byte_at(reader, at))) {
        refuse(reader, at, "expected a digit");
    }
    while (is_digit(byte_at(reader, at))) {
        at++;
    }
    return at;
}

static void skip_number(struct jsontext *reader)
{
    size_t at = reader->at + (byte_at(reader, reader->at) == '-' ? 1 : 0);
    size_t first = at;

    at = skip_digits(reader, at);
    if (at > first + 1 && reader->text.data[first] == '0') {
        refuse(reader, first, "a number must not have a leading zero");
    }
    if (byte_at(reader, at) == '.') {
        at = skip_digits(reader, at + 1);
    }
    if ((byte_at(reader, at) | 0x20) == 'e') {
        uint8_t sign = byte_at(reader, at + 1);

        at = skip_digits(reader, at + (sign == '+' || sign == '-' ? 2 : 1));
    }
    if (reader->refusal == NULL) {
        reader->at = at;
    }
}

static void skip_word(struct jsontext *reader, const char *word)
{
    if (slice_starts_with(slice_from(reader->text, reader->at), slice_of_string(word))) {
        reader->at += strlen(word);
    } else {
        refuse(reader, reader->at, "unknown literal: expected true, false or null");
    }
}

/* The error message for a missing value, with hints for the most common mistakes. */
static const char *why_no_value(const struct jsontext *reader)
{
    uint8_t c = byte_at(reader, reader->at);

    if (reader->at == reader->text.size) {
        return "unexpected end of input: expected a value";
    }
    if (c == 'N' || c == 'I') {
        return "NaN and Infinity are not valid JSON: send null or a string";
    }
    if (c == '\'') {
        return "strings must be in double quotes";
    }
    if (reader->at == 0 && (c == 0 || c == 0xfe || c == 0xff)) {
        return "the text appears to be UTF-16: send it as UTF-8";
    }
    return "expected a value";
}

/* --- Detecting duplicate member names --- */

#define FEW_NAMES 32 /* Up to this count, pairwise comparison is faster than sorting. */

static void note_name(struct jsontext *reader, struct slice name)
{
    struct buffer decoded = BUFFER_EMPTY;
    struct slice meaning = jsontext_decode(name, &decoded);
    uint64_t hash = XXH3_64bits(meaning.data, meaning.size);

    buffer_append(&reader->names, &hash, sizeof hash);
    buffer_close(&decoded);
}

static bool has_twins_among_few(const uint64_t *hashes, size_t n)
{
    for (size_t i = 1; i < n; i++) {
        for (size_t k = 0; k < i; k++) {
            if (hashes[i] == hashes[k]) {
                return true;
            }
        }
    }
    return false;
}

/* Detect duplicates in @hashes, whose lowest @shift bits are equal, by radix sort: distribute them
 * into @spare by their next byte, and recurse into each bucket. This takes linear time, whichever
 * names a client chooses. */
static bool has_twins(uint64_t *hashes, uint64_t *spare, size_t n, unsigned shift)
{
    size_t places[UINT8_MAX + 2] = {0};
    size_t first = 0;

    if (shift == 64) {
        return true;
    }
    for (size_t i = 0; i < n; i++) {
        places[(uint8_t)(hashes[i] >> shift) + 1]++;
    }
    for (size_t pile = 1; pile <= UINT8_MAX; pile++) {
        places[pile] += places[pile - 1];
    }
    for (size_t i = 0; i < n; i++) {
        spare[places[(uint8_t)(hashes[i] >> shift)]++] = hashes[i];
    }
    for (size_t pile = 0; pile <= UINT8_MAX; first = places[pile++]) {
        size_t size = places[pile] - first;

        if (size <= FEW_NAMES ? has_twins_among_few(spare + first, size)
                              : has_twins(spare + first, hashes + first, size, shift + 8)) {
            return true;
        }
    }
    return false;
}

/* True if the @n hashes that start at byte offset @first of @names contain a duplicate. */
static bool has_name_twice(struct buffer *names, size_t first, size_t n)
{
    uint64_t *spare;

    if (n <= FEW_NAMES) {
        return has_twins_among_few((uint64_t *)(void *)(names->data + first), n);
    }
    spare = (uint64_t *)(void *)buffer_reserve(names, n * sizeof *spare);
    return has_twins(spare - n, spare, n, 0);
}

/* At the end of an object, reject duplicate names, and pop the object's name hashes. */
static void check_names(struct jsontext *reader, size_t first)
{
    size_t n = (reader->names.size - first) / sizeof(uint64_t);

    if (n > 1 && has_name_twice(&reader->names, first, n)) {
        refuse(reader, reader->at, "duplicate key in the object that ends here");
    }
    reader->names.size = first;
}

/* --- Values --- */

struct jsontext_inside jsontext_enter(struct jsontext *reader)
{
    uint8_t c = jsontext_peek(reader);

    if (reader->refusal == NULL) {
        CHECK(c == '{' || c == '[');
        if (reader->depth == LIMIT_JSON_DEPTH + reader->spare_levels) {
            refuse(reader, reader->at, TOO_DEEP);
        } else {
            reader->depth++;
            reader->at++;
        }
    }
    return (struct jsontext_inside){.end = c == '{' ? '}' : ']', .names = reader->names.size};
}

static void take_name(struct jsontext *reader, struct slice *name)
{
    size_t first;

    if (jsontext_peek(reader) != '"') {
        refuse(reader, reader->at, "expected a key in double quotes");
        return;
    }
    first = reader->at;
    skip_string(reader);
    if (reader->refusal != NULL) {
        return;
    }
    *name = slice_of(reader->text.data + first, reader->at - first);
    note_name(reader, *name);
    if (jsontext_peek(reader) == ':') {
        reader->at++;
    } else {
        refuse(reader, reader->at, "expected a colon");
    }
}

bool jsontext_next(struct jsontext *reader, struct jsontext_inside *inside, struct slice *name)
{
    uint8_t c = jsontext_peek(reader);

    if (reader->refusal != NULL) {
        return false;
    }
    if (c == inside->end) {
        check_names(reader, inside->names);
        if (reader->refusal == NULL) {
            reader->at++;
            reader->depth--;
        }
        return false;
    }
    if (inside->has_begun) {
        if (c != ',') {
            refuse(reader, reader->at,
                   inside->end == '}' ? "expected a comma or }" : "expected a comma or ]");
            return false;
        }
        reader->at++;
    }
    inside->has_begun = true;
    if (inside->end == '}') {
        take_name(reader, name);
    }
    return reader->refusal == NULL;
}

/* Recursive; jsontext_enter() limits the depth. */
static void skip_value(struct jsontext *reader)
{
    struct jsontext_inside inside;
    struct slice name;
    uint8_t c = jsontext_peek(reader);

    if (reader->refusal != NULL) {
        return;
    }
    switch (c) {
    case '{':
    case '[':
        inside = jsontext_enter(reader);
        while (jsontext_next(reader, &inside, &name)) {
            skip_value(reader);
        }
        break;
    case '"':
        skip_string(reader);
        break;
    case 't':
        skip_word(reader, "true");
        break;
    case 'f':
        skip_word(reader, "false");
        break;
    case 'n':
        skip_word(reader, "null");
        break;
    default:
        if (c == '-' || is_digit(c)) {
            skip_number(reader);
        } else {
            refuse(reader, reader->at, why_no_value(reader));
        }
        break;
    }
}

struct slice jsontext_skip(struct jsontext *reader)
{
    size_t first;

    (void)jsontext_peek(reader); /* Only skips white space. */
    first = reader->at;
    skip_value(reader);
    return reader->refusal != NULL ? slice_of(NULL, 0)
                                   : slice_of(reader->text.data + first, reader->at - first);
}

/* --- Compact text --- */

/* Return the offset after the string that starts at @first. Sets *@is_loose if the string has
 * escapes that compact JSON may write differently. */
static size_t end_of_string(struct slice text, size_t first, bool *is_loose)
{
    size_t at = first + 1;

    *is_loose = false;
    for (; text.data[at] != '"'; at++) {
        if (text.data[at] == '\\') {
            at++;
            *is_loose = *is_loose || text.data[at] == 'u' || text.data[at] == '/';
        }
    }
    return at + 1;
}

/* Append @value, which must be valid JSON, in compact form. */
static void compact(struct slice value, struct buffer *text)
{
    struct buffer decoded = BUFFER_EMPTY;
    size_t done = 0; /* Input before this offset has been appended or dropped. */
    size_t at = 0;

    while (at < value.size) {
        size_t first = at++;
        bool is_loose = is_space(value.data[first]);

        if (value.data[first] == '"') {
            at = end_of_string(value, first, &is_loose);
        }
        if (!is_loose) {
            continue;
        }
        buffer_append(text, value.data + done, first - done);
        done = at;
        if (value.data[first] == '"') {
            struct slice string = slice_of(value.data + first, at - first);

            document_write_string(jsontext_decode(string, &decoded), text);
        }
    }
    buffer_append(text, value.data + done, value.size - done);
    buffer_close(&decoded);
}

struct slice jsontext_take(struct jsontext *reader, struct buffer *scratch)
{
    size_t n_loose;
    struct slice value;

    (void)jsontext_peek(reader); /* Skip leading white space, so that n_loose excludes it. */
    n_loose = reader->n_loose;
    value = jsontext_skip(reader);
    if (reader->n_loose == n_loose || value.size == 0) {
        return value;
    }
    buffer_clear(scratch);
    compact(value, scratch);
    return buffer_slice(scratch);
}

/* --- Finishing and reporting errors --- */

static enum status explain(const struct jsontext *reader, struct error *error)
{
    unsigned line = 1;
    unsigned column = 1;

    if (strcmp(reader->refusal, TOO_DEEP) == 0) {
        return error_set(error, STATUS_INVALID, "the JSON is nested more than %u levels deep",
                         LIMIT_JSON_DEPTH);
    }
    for (size_t i = 0; i < reader->at; i++) {
        bool is_line = reader->text.data[i] == '\n';

        line += is_line ? 1 : 0;
        column = is_line ? 1 : column + ((reader->text.data[i] & 0xc0) != 0x80 ? 1 : 0);
    }
    return error_set(error, STATUS_INVALID, "invalid JSON at line %u, column %u: %s", line, column,
                     reader->refusal);
}

enum status jsontext_finish(struct jsontext *reader, struct error *error)
{
    (void)jsontext_peek(reader); /* Skip trailing white space. */
    if (reader->at < reader->text.size) {
        refuse(reader, reader->at, "unexpected text after the value");
    }
    buffer_close(&reader->names);
    return reader->refusal == NULL ? STATUS_OK : explain(reader, error);
}

enum status jsontext_check(struct slice *text, struct error *error)
{
    struct jsontext reader;

    jsontext_begin(&reader, *text);
    *text = reader.text;
    (void)jsontext_skip(&reader); /* jsontext_finish() reports any error. */
    return jsontext_finish(&reader, error);
}
