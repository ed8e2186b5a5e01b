#include "daemon/settings/config_value.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define MAX_OCTAL_DIGITS 3
#define MAX_HEX_DIGITS   2

/* Expand a variable reference. @inside is the text between "${" and "}". */
static void append_variable(struct slice inside, struct buffer *value, struct buffer *unset)
{
    struct buffer copy = BUFFER_EMPTY;
    const char *fallback = NULL;
    const char *found;
    char *name;
    char *colon;

    buffer_append_slice(&copy, inside);
    buffer_append_byte(&copy, '\0');
    name = (char *)copy.data;
    colon = strchr(name, ':');
    if (colon != NULL && colon[1] == '-') {
        *colon = '\0';
        fallback = colon + 2;
    }
    found = getenv(name);
    if (found != NULL || fallback != NULL) {
        buffer_append_string(value, found != NULL ? found : fallback);
    } else {
        buffer_append_slice(unset, buffer_slice(&copy));
    }
    buffer_close(&copy);
}

/* Take up to @most digits, which @is_digit recognizes, from the start of @rest. */
static struct slice take_digits(struct slice *rest, int (*is_digit)(int), size_t most)
{
    struct slice digits = slice_of(rest->data, 0);

    while (digits.size < rest->size && digits.size < most && is_digit(rest->data[digits.size])) {
        digits.size++;
    }
    *rest = slice_from(*rest, digits.size);
    return digits;
}

/* Append the byte that @digits encode in @base. Returns false if they do not encode a byte. */
static bool append_number(struct slice digits, int base, struct buffer *value)
{
    char text[MAX_OCTAL_DIGITS + 1] = "";
    unsigned long number;
    char *end;

    if (digits.size >= sizeof text) {
        return false;
    }
    memcpy(text, digits.data, digits.size);
    number = strtoul(text, &end, base);
    if (*end != '\0' || number > UINT8_MAX) {
        return false;
    }
    buffer_append_byte(value, (uint8_t)number);
    return true;
}

/* Decode an escape in a double-quoted value. @rest begins after the backslash, and is not empty. */
static enum status take_escape(struct slice *rest, struct buffer *value, struct error *error)
{
    static const char letters[] = "abefnrtv";
    static const char bytes[] = "\a\b\033\f\n\r\t\v";
    uint8_t c = rest->data[0];
    const char *letter = memchr(letters, c, sizeof letters - 1);
    struct slice digits;
    int base = 8;

    if (isdigit(c)) {
        digits = take_digits(rest, isdigit, SIZE_MAX);
    } else if (c == 'x' && rest->size > 1 && isxdigit(rest->data[1])) {
        *rest = slice_from(*rest, 1);
        digits = take_digits(rest, isxdigit, MAX_HEX_DIGITS);
        base = 16;
    } else {
        buffer_append_byte(value, letter == NULL ? c : (uint8_t)bytes[letter - letters]);
        *rest = slice_from(*rest, 1);
        return STATUS_OK;
    }
    if (!append_number(digits, base, value)) {
        return error_set(error, STATUS_INVALID,
                         "bad escape sequence '\\%.*s': write \\\\ for a backslash, or an octal "
                         "number up to \\377 for a byte",
                         (int)digits.size, (const char *)digits.data);
    }
    return STATUS_OK;
}

static bool starts_with(struct slice text, const char *start)
{
    return slice_starts_with(text, slice_of_string(start));
}

enum status config_value_decode(struct slice text, enum config_quotes quotes, struct buffer *value,
                                struct buffer *unset, struct error *error)
{
    const uint8_t *last_brace = text.size == 0 ? NULL : memrchr(text.data, '}', text.size);
    struct slice rest = text;
    enum status status = STATUS_OK;

    while (status == STATUS_OK && rest.size > 0) {
        bool is_variable = quotes != CONFIG_QUOTES_SINGLE && starts_with(rest, "${");

        if (is_variable && last_brace != NULL && last_brace > rest.data) {
            size_t end = (size_t)((const uint8_t *)memchr(rest.data, '}', rest.size) - rest.data);

            append_variable(slice_of(rest.data + 2, end - 2), value, unset);
            rest = slice_from(rest, end + 1);
        } else if (is_variable && (rest.data == text.data || rest.data[-1] != '\\')) {
            status = error_set(error, STATUS_INVALID, "missing \"}\" after \"${\"");
        } else if (quotes != CONFIG_QUOTES_NONE && starts_with(rest, "\\\n")) {
            rest = slice_from(rest, 2);
        } else if (quotes == CONFIG_QUOTES_DOUBLE && rest.data[0] == '\\' && rest.size > 1) {
            rest = slice_from(rest, 1);
            status = take_escape(&rest, value, error);
        } else {
            bool is_escape = quotes == CONFIG_QUOTES_SINGLE &&
                             (starts_with(rest, "\\\\") || starts_with(rest, "\\'"));

            buffer_append_byte(value, rest.data[is_escape]);
            rest = slice_from(rest, is_escape ? 2 : 1);
        }
    }
    return status;
}
