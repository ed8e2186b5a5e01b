/* Decoding of JSON string and number tokens. */
#include <limits.h>

#include "storage/json/jsontext.h"

/* --- Strings --- */

/* The value of a hexadecimal digit. */
static unsigned hex_value(uint8_t c)
{
    return c <= '9' ? c - (unsigned)'0' : (c | 0x20) - (unsigned)'a' + 10;
}

static uint32_t hex_at(const uint8_t *digits)
{
    return hex_value(digits[0]) << 12 | hex_value(digits[1]) << 8 | hex_value(digits[2]) << 4 |
           hex_value(digits[3]);
}

static void append_character(uint32_t character, struct buffer *bytes)
{
    uint8_t last = (uint8_t)(0x80 | (character & 0x3f));
    uint8_t third = (uint8_t)(0x80 | (character >> 6 & 0x3f));
    uint8_t second = (uint8_t)(0x80 | (character >> 12 & 0x3f));

    if (character < 0x80) {
        buffer_append_byte(bytes, (uint8_t)character);
    } else if (character < 0x800) {
        buffer_append(bytes, (uint8_t[]){(uint8_t)(0xc0 | character >> 6), last}, 2);
    } else if (character < 0x10000) {
        buffer_append(bytes, (uint8_t[]){(uint8_t)(0xe0 | character >> 12), third, last}, 3);
    } else {
        buffer_append(bytes, (uint8_t[]){(uint8_t)(0xf0 | character >> 18), second, third, last},
                      4);
    }
}

/* Decode the escape sequence at the start of @text into @bytes. Returns the sequence's length. */
static size_t decode_escape(struct slice text, struct buffer *bytes)
{
    static const char letters[] = "bfnrt";
    static const uint8_t meanings[] = {'\b', '\f', '\n', '\r', '\t'};
    uint8_t letter = text.data[1];
    const char *known = strchr(letters, letter);
    uint32_t character;
    uint32_t second;

    if (letter != 'u') {
        buffer_append_byte(bytes, known == NULL ? letter : meanings[known - letters]);
        return 2;
    }
    character = hex_at(text.data + 2);
    if (character >= 0xd800 && character < 0xdc00 && text.size >= 12 && text.data[6] == '\\' &&
        text.data[7] == 'u') {
        second = hex_at(text.data + 8);
        if (second >= 0xdc00 && second < 0xe000) {
            append_character(0x10000 + ((character - 0xd800) << 10) + (second - 0xdc00), bytes);
            return 12;
        }
    }
    append_character(character, bytes);
    return 6;
}

struct slice jsontext_decode(struct slice string, struct buffer *scratch)
{
    struct slice inside = slice_of(string.data + 1, string.size - 2);
    const uint8_t *escape;

    if (inside.size == 0 || memchr(inside.data, '\\', inside.size) == NULL) {
        return inside;
    }
    buffer_clear(scratch);
    while (inside.size > 0 && (escape = memchr(inside.data, '\\', inside.size)) != NULL) {
        buffer_append(scratch, inside.data, (size_t)(escape - inside.data));
        inside = slice_from(inside, (size_t)(escape - inside.data));
        inside = slice_from(inside, decode_escape(inside, scratch));
    }
    buffer_append_slice(scratch, inside);
    return buffer_slice(scratch);
}

/* --- Numbers --- */

/* The components of a number, for example -12.50e3. */
struct parts {
    bool is_negative;
    struct slice whole;    /* "12" in the example. */
    struct slice fraction; /* "50" in the example. */
    int exponent;          /* 3 in the example. Huge exponents are capped. */
};

static size_t find_one_of(struct slice text, const char *bytes)
{
    size_t at = 0;

    while (at < text.size && strchr(bytes, text.data[at]) == NULL) {
        at++;
    }
    return at;
}

static int exponent_of(struct slice text)
{
    bool is_negative = text.size > 0 && text.data[0] == '-';
    int exponent = 0;

    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] >= '0' && exponent < INT_MAX / 100) {
            exponent = exponent * 10 + (text.data[i] - '0');
        }
    }
    return is_negative ? -exponent : exponent;
}

static struct parts split(struct slice number)
{
    struct parts parts = {.is_negative = number.data[0] == '-'};
    struct slice digits = slice_from(number, parts.is_negative ? 1 : 0);
    size_t end = find_one_of(digits, "eE");
    size_t point;

    if (end < digits.size) {
        parts.exponent = exponent_of(slice_from(digits, end + 1));
    }
    digits.size = end;
    point = find_one_of(digits, ".");
    parts.whole = slice_of(digits.data, point);
    parts.fraction = slice_from(digits, point < end ? point + 1 : end);
    return parts;
}

static bool is_number(struct slice text)
{
    struct jsontext reader;

    if (text.size == 0 || (text.data[0] != '-' && (text.data[0] < '0' || text.data[0] > '9'))) {
        return false;
    }
    jsontext_begin(&reader, text);
    return jsontext_skip(&reader).size == text.size;
}

/* Append a decimal digit to *@number. Returns false on overflow. */
static bool add_digit(uint64_t *number, unsigned digit)
{
    return !__builtin_mul_overflow(*number, 10, number) &&
           !__builtin_add_overflow(*number, digit, number);
}

bool jsontext_whole(struct slice text, bool *is_negative, uint64_t *number)
{
    struct parts parts;
    uint64_t value = 0;
    int64_t n_whole; /* Digits before the decimal point, after applying the exponent. */
    int64_t place = 0;

    if (!is_number(text)) {
        return false;
    }
    parts = split(text);
    n_whole = (int64_t)parts.whole.size + parts.exponent;
    for (size_t i = 0; i < parts.whole.size + parts.fraction.size; i++, place++) {
        uint8_t c =
            i < parts.whole.size ? parts.whole.data[i] : parts.fraction.data[i - parts.whole.size];

        if (place < n_whole ? !add_digit(&value, c - (unsigned)'0') : c != '0') {
            return false;
        }
    }
    for (; place < n_whole && value != 0; place++) {
        if (!add_digit(&value, 0)) {
            return false;
        }
    }
    *is_negative = parts.is_negative && value != 0;
    *number = value;
    return true;
}

bool jsontext_integer(struct slice text, int64_t *integer)
{
    bool is_negative;
    uint64_t number;

    if (!jsontext_whole(text, &is_negative, &number) ||
        number > (uint64_t)INT64_MAX + (is_negative ? 1 : 0)) {
        return false;
    }
    *integer = is_negative ? (int64_t)(0 - number) : (int64_t)number;
    return true;
}
