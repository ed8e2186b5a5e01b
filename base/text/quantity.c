#include "base/text/quantity.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define BLANKS " \t\r\n"

/* 2^64, the smallest double that is too large for a uint64_t. */
#define TOO_LARGE 18446744073709551616.0

struct unit {
    const char *name;
    uint64_t factor;
};

/* Names longer than one letter also match with a plural "s". Of the names with the same factor,
 * the first is used for formatting. */
static const struct unit times[] = {
    {"d", QUANTITY_DAY},
    {"day", QUANTITY_DAY},
    {"h", 3600000},
    {"hr", 3600000},
    {"hour", 3600000},
    {"m", 60000},
    {"min", 60000},
    {"minute", 60000},
    {"s", QUANTITY_SECOND},
    {"sec", QUANTITY_SECOND},
    {"second", QUANTITY_SECOND},
    {"ms", QUANTITY_MS},
    {"msec", QUANTITY_MS},
    {"millisecond", QUANTITY_MS},
    {"w", 7 * QUANTITY_DAY},
    {"week", 7 * QUANTITY_DAY},
};

static const struct unit sizes[] = {
    {"P", 1ull << 50}, {"T", 1ull << 40}, {"G", 1ull << 30},
    {"M", 1ull << 20}, {"K", 1ull << 10}, {"", 1},
};

/* True if the first @size bytes of @text are @name or its plural, ignoring case. */
static bool is_named(const char *name, const char *text, size_t size)
{
    size_t length = strlen(name);

    return size >= length && strncasecmp(name, text, length) == 0 &&
           (size == length ||
            (length > 1 && size == length + 1 && tolower((unsigned char)text[length]) == 's'));
}

static const struct unit *find_time(const char *text, size_t size)
{
    for (size_t i = 0; i < sizeof times / sizeof times[0]; i++) {
        if (is_named(times[i].name, text, size)) {
            return &times[i];
        }
    }
    return NULL;
}

/* Look up a size unit. "M", "MB", "MiB" and Kubernetes' "Mi" are equivalent. */
static const struct unit *find_size(const char *text, size_t size)
{
    if (size > 0 && tolower((unsigned char)text[size - 1]) == 'b') {
        size--;
    }
    size -= size == 2 && tolower((unsigned char)text[1]) == 'i';
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        if (strlen(sizes[i].name) == size && strncasecmp(sizes[i].name, text, size) == 0) {
            return &sizes[i];
        }
    }
    return NULL;
}

/* Length of the decimal number at @text; 0 if there is none. Requiring a leading digit excludes
 * the signs and "inf" that strtod() accepts; "0x10" needs its own check. */
static size_t measure_number(const char *text)
{
    char *end = (char *)text;

    if (isdigit((unsigned char)text[0]) && tolower((unsigned char)text[1]) != 'x') {
        (void)strtod(text, &end); /* Only the length is needed here. */
    }
    return (size_t)(end - text);
}

/* Multiply the number in the first @size bytes of @text by @factor. Plain integers stay exact. */
static enum status multiply(const char *text, size_t size, uint64_t factor, uint64_t *product)
{
    double value;

    if (strspn(text, "0123456789") >= size) {
        uint64_t count;

        errno = 0;
        count = strtoull(text, NULL, 10);
        if (errno != 0 || count > UINT64_MAX / factor) {
            return STATUS_TOO_LARGE;
        }
        *product = count * factor;
        return STATUS_OK;
    }
    /* Add 0.5, so that the cast below rounds to the nearest integer. */
    value = strtod(text, NULL) * (double)factor + 0.5;
    if (value >= TOO_LARGE) {
        return STATUS_TOO_LARGE;
    }
    *product = (uint64_t)value;
    return STATUS_OK;
}

static const char *skip_blanks(const char *text)
{
    return text + strspn(text, BLANKS);
}

/* Parse a number and its unit, and advance @text past them. @alone is the factor for a final
 * number without a unit, or 0 if a unit is required. */
static enum status take_part(const char **text, uint64_t alone, uint64_t *ms)
{
    size_t digits = measure_number(*text);
    const char *name = skip_blanks(*text + digits);
    const struct unit *unit;
    uint64_t factor = alone;
    size_t size = 0;
    enum status status;

    while (isalpha((unsigned char)name[size])) {
        size++;
    }
    if (size > 0 || name[0] != '\0') {
        unit = find_time(name, size);
        factor = unit == NULL ? 0 : unit->factor;
    }
    if (digits == 0 || factor == 0) {
        return STATUS_INVALID;
    }
    status = multiply(*text, digits, factor, ms);
    *text = skip_blanks(name + size);
    return status;
}

enum status quantity_parse_duration(const char *text, uint64_t alone_ms, uint64_t *ms)
{
    uint64_t sum = 0;

    text = skip_blanks(text);
    do {
        uint64_t part;
        enum status status = take_part(&text, alone_ms, &part);

        if (status != STATUS_OK) {
            return status;
        }
        if (part > UINT64_MAX - sum) {
            return STATUS_TOO_LARGE;
        }
        sum += part;
        /* Later parts need a unit, because the 30 in "1h30" could mean minutes or seconds. */
        alone_ms = 0;
    } while (text[0] != '\0');
    *ms = sum;
    return STATUS_OK;
}

enum status quantity_parse_size(const char *text, uint64_t *bytes)
{
    size_t digits;
    const char *name;
    size_t size;
    const struct unit *unit;

    text = skip_blanks(text);
    digits = measure_number(text);
    name = skip_blanks(text + digits);
    size = strcspn(name, BLANKS);
    unit = find_size(name, size);
    if (digits == 0 || unit == NULL || skip_blanks(name + size)[0] != '\0') {
        return STATUS_INVALID;
    }
    return multiply(text, digits, unit->factor, bytes);
}

enum status quantity_parse_count(const char *text, uint64_t *count)
{
    size_t digits;
    enum status status;

    text = skip_blanks(text);
    digits = measure_number(text);
    if (digits == 0 || skip_blanks(text + digits)[0] != '\0') {
        return STATUS_INVALID;
    }
    status = multiply(text, digits, 1, count);
    if (status == STATUS_OK && strspn(text, "0123456789") < digits &&
        strtod(text, NULL) != (double)*count) {
        return STATUS_INVALID; /* Not a whole number. */
    }
    return status;
}

static char *format(const struct unit *units, size_t n, uint64_t value,
                    char text[QUANTITY_TEXT_BYTES])
{
    for (size_t i = 0; i < n; i++) {
        if (value >= units[i].factor && value % units[i].factor == 0) {
            (void)snprintf(text, QUANTITY_TEXT_BYTES, "%" PRIu64 "%s", value / units[i].factor,
                           units[i].name); /* Cannot be truncated. */
            return text;
        }
    }
    (void)snprintf(text, QUANTITY_TEXT_BYTES, "0");
    return text;
}

char *quantity_format_duration(uint64_t ms, char text[QUANTITY_TEXT_BYTES])
{
    return format(times, sizeof times / sizeof times[0], ms, text);
}

char *quantity_format_size(uint64_t bytes, char text[QUANTITY_TEXT_BYTES])
{
    return format(sizes, sizeof sizes / sizeof sizes[0], bytes, text);
}
