#include "base/os/log_fields.h"

#include <stdlib.h>
#include <sys/types.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz_"

struct conversion {
    size_t width;
    bool has_precision; /* The conversion has a ".*" precision. */
    enum { SIZE_INT, SIZE_LONG, SIZE_LONG_LONG, SIZE_SIZE } size;
    char letter;
    const char *end;
};

/* Append a field named @name. Returns NULL if the list is full. */
static struct log_field *next_field(struct log_fields *fields, struct slice name)
{
    if (fields->n == LOG_MAX_FIELDS) {
        return NULL;
    }
    fields->list[fields->n] = (struct log_field){.name = name};
    return &fields->list[fields->n++];
}

static void add_text(struct log_fields *fields, struct slice name, struct slice text)
{
    struct log_field *field = name.size == 0 || text.size == 0 ? NULL : next_field(fields, name);

    if (field != NULL) {
        field->text = text;
    }
}

static void add_number(struct log_fields *fields, struct slice name, int64_t number)
{
    struct log_field *field = name.size == 0 ? NULL : next_field(fields, name);

    if (field != NULL) {
        field->is_number = true;
        field->number = number;
    }
}

static void add_hex(struct log_fields *fields, struct slice name, uint64_t number, size_t width)
{
    struct log_field *field = name.size == 0 ? NULL : next_field(fields, name);

    if (field == NULL) {
        return;
    }
    hex_number(number, field->digits);
    field->text = slice_of_string(field->digits);
    while (field->text.size > 1 && field->text.size > width && field->text.data[0] == '0') {
        field->text = slice_from(field->text, 1);
    }
}

static int64_t saturate(uint64_t number)
{
    return number > INT64_MAX ? INT64_MAX : (int64_t)number;
}

void log_fields_add_text(struct log_fields *fields, const char *name, struct slice text)
{
    add_text(fields, slice_of_string(name), text);
}

void log_fields_add_number(struct log_fields *fields, const char *name, uint64_t number)
{
    add_number(fields, slice_of_string(name), saturate(number));
}

/* --- Format strings --- */

/* The size of the "{name}" at @text, if a conversion follows it; else 0. */
static size_t mark_size(const char *text)
{
    size_t size = text[0] == '{' ? strspn(text + 1, NAME_CHARACTERS ".") : 0;

    return size > 0 && strncmp(text + 1 + size, "}%", 2) == 0 ? size + 2 : 0;
}

const char *log_fields_plain_format(const char *format, char plain[LOG_FORMAT_BYTES])
{
    size_t used = 0;

    if (strchr(format, '{') == NULL || strlen(format) >= LOG_FORMAT_BYTES) {
        return format;
    }
    while (*format != '\0') {
        format += mark_size(format);
        plain[used++] = *format++;
    }
    plain[used] = '\0';
    return plain;
}

/* Parse a printf conversion. @text points just after its "%". */
static struct conversion read_conversion(const char *text)
{
    struct conversion conversion = {.size = SIZE_INT};
    char *after_width;

    if (*text >= '0' && *text <= '9') {
        conversion.width = strtoul(text, &after_width, 10);
        text = after_width;
    }
    conversion.has_precision = strncmp(text, ".*", 2) == 0;
    text += conversion.has_precision ? 2 : 0;
    if (strncmp(text, "ll", 2) == 0) {
        conversion.size = SIZE_LONG_LONG;
        text += 2;
    } else if (*text == 'l' || *text == 'z') {
        conversion.size = *text++ == 'l' ? SIZE_LONG : SIZE_SIZE;
    }
    conversion.letter = *text;
    conversion.end = *text == '\0' ? text : text + 1;
    return conversion;
}

/* The run of @characters in @format that ends at @end. */
static struct slice word_before(const char *format, const char *end, const char *characters)
{
    const char *start = end;

    while (start > format && strchr(characters, start[-1]) != NULL) {
        start--;
    }
    return slice_of(start, (size_t)(end - start));
}

/* The field name for the conversion from @start to @end; empty if it has none. */
static struct slice name_of(const char *format, const char *start, const char *end)
{
    struct slice before = slice_of(format, (size_t)(start - format));
    const char *last = before.size == 0 ? "" : start - 1;

    if (*last == '}') {
        return word_before(format, last, NAME_CHARACTERS ".");
    }
    if (*last == '=') {
        return word_before(format, last, NAME_CHARACTERS);
    }
    if (before.size >= 2 && strncmp(start - 2, "=\"", 2) == 0) {
        return word_before(format, start - 2, NAME_CHARACTERS);
    }
    if (*end == '\0' && end[-1] == 's' &&
        (before.size == 0 || (before.size >= 2 && strncmp(start - 2, ": ", 2) == 0))) {
        return slice_of_string("error.message");
    }
    return slice_of(NULL, 0);
}

/* NOLINTBEGIN(bugprone-branch-clone): the check does not see that the types differ. */
static uint64_t take_unsigned(const struct conversion *conversion, va_list *args)
{
    switch (conversion->size) {
    case SIZE_LONG:
        return va_arg(*args, unsigned long);
    case SIZE_LONG_LONG:
        return va_arg(*args, unsigned long long);
    case SIZE_SIZE:
        return va_arg(*args, size_t);
    default:
        return va_arg(*args, unsigned);
    }
}

static int64_t take_signed(const struct conversion *conversion, va_list *args)
{
    switch (conversion->size) {
    case SIZE_LONG:
        return va_arg(*args, long);
    case SIZE_LONG_LONG:
        return va_arg(*args, long long);
    case SIZE_SIZE:
        return va_arg(*args, ssize_t);
    default:
        return va_arg(*args, int);
    }
}
/* NOLINTEND(bugprone-branch-clone) */

static struct slice take_text(int precision, va_list *args)
{
    const char *text = va_arg(*args, const char *);

    if (text == NULL) {
        return slice_of(NULL, 0);
    }
    return slice_of(text, precision < 0 ? strlen(text) : strnlen(text, (size_t)precision));
}

/* Consume the next argument, and add it as the field @name unless that is empty. Returns false
 * for an unknown conversion, after which the remaining arguments cannot be located. */
static bool add_argument(struct log_fields *fields, struct slice name,
                         const struct conversion *conversion, va_list *args)
{
    int precision = conversion->has_precision ? va_arg(*args, int) : -1;

    switch (conversion->letter) {
    case 's':
        add_text(fields, name, take_text(precision, args));
        return true;
    case 'd':
        add_number(fields, name, take_signed(conversion, args));
        return true;
    case 'u':
        add_number(fields, name, saturate(take_unsigned(conversion, args)));
        return true;
    case 'x':
        add_hex(fields, name, take_unsigned(conversion, args), conversion->width);
        return true;
    default:
        return conversion->letter == '%';
    }
}

void log_fields_add_formatted(struct log_fields *fields, const char *format, va_list args)
{
    va_list rest;

    va_copy(rest, args);
    for (const char *at = strchr(format, '%'); at != NULL;) {
        struct conversion conversion = read_conversion(at + 1);

        if (!add_argument(fields, name_of(format, at, conversion.end), &conversion, &rest)) {
            break;
        }
        at = strchr(conversion.end, '%');
    }
    va_end(rest);
}
