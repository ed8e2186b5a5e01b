#include "daemon/sentry/redact.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/core/error.h"
#include "daemon/sentry/line.h"
#include "daemon/sentry/segments.h"

#define HIDDEN "..."

/* One conversion of printf(3). */
struct conversion {
    unsigned n_stars; /* Arguments for the width and the precision. */
    bool has_precision;
    size_t integer_bytes;
    char type;
};

static bool is_constant(const char *text)
{
    return segments_find((uintptr_t)text) != NULL;
}

/* @at is after the "%". Returns the place of the conversion's type. */
static const char *parse_conversion(const char *at, struct conversion *conversion)
{
    *conversion = (struct conversion){.integer_bytes = sizeof(int)};
    for (; *at != '\0' && strchr("-+ #0123456789.*hlzjt", *at) != NULL; at++) {
        conversion->n_stars += *at == '*';
        conversion->has_precision |= *at == '.';
        if (strchr("lzjt", *at) != NULL) {
            conversion->integer_bytes =
                *at == 'j' || at[-1] == 'l' ? sizeof(int64_t) : sizeof(long);
        }
    }
    conversion->type = *at;
    return at;
}

/* A string with a precision may have no NUL, so it is never read. */
static const char *redact_string(const char *string, const struct conversion *conversion)
{
    const char *summary = error_quoted_summary(string);

    if (summary != NULL) {
        return summary;
    }
    return !conversion->has_precision && is_constant(string) ? string : HIDDEN;
}

/* Take the conversion's arguments, and return its text. NULL: their types are unknown. */
static const char *convert(const struct conversion *conversion, va_list *arguments)
{
    if (conversion->type == '%') {
        return "%";
    }
    if (conversion->type == '\0' || strchr("sdiuxXoc", conversion->type) == NULL) {
        return NULL;
    }
    for (unsigned i = 0; i < conversion->n_stars; i++) {
        (void)va_arg(*arguments, int);
    }
    if (conversion->type == 's') {
        return redact_string(va_arg(*arguments, const char *), conversion);
    }
    if (conversion->integer_bytes == sizeof(int64_t)) {
        (void)va_arg(*arguments, int64_t);
        return HIDDEN;
    }
    (void)va_arg(*arguments, int);
    return HIDDEN;
}

void redact_format(char *text, size_t size, const char *format, va_list arguments)
{
    struct line line = line_in(text, size);
    struct conversion conversion;
    va_list rest;

    va_copy(rest, arguments);
    for (const char *at = format; *at != '\0'; at++) {
        const char *converted;

        if (*at != '%') {
            line_add_part(&line, at, 1);
            continue;
        }
        at = parse_conversion(at + 1, &conversion);
        converted = convert(&conversion, &rest);
        line_add(&line, converted == NULL ? HIDDEN : converted);
        if (converted == NULL) {
            break;
        }
    }
    va_end(rest);
}
