/* Parses one field of a cron expression: a list of values, ranges, steps, and days that depend
 * on the month (L, W and #). */
#include <stdarg.h>
#include <stdio.h>

#include <xxhash.h>

#include "base/text/cron/cron_parser.h"

#define DAYS_OF_ALL_MONTHS 28u
#define SATURDAY           6u

static const char *const month_names[] = {"january",  "february", "march",  "april",     "may",
                                          "june",     "july",     "august", "september", "october",
                                          "november", "december", NULL};
static const char *const weekday_names[] = {"sunday",   "monday", "tuesday",  "wednesday",
                                            "thursday", "friday", "saturday", NULL};

static const struct field {
    const char *name;
    unsigned least;
    unsigned most;
    unsigned cycle;           /* Number of values before it wraps around; 0 if it never does. */
    const char *period;       /* Name of one full cycle, for warnings. */
    const char *const *names; /* Names of the values, starting at @least; may be NULL. */
} fields[CRON_FIELDS] = {
    [CRON_SECOND] = {"second", 0, 59, 60, "minute", NULL},
    [CRON_MINUTE] = {"minute", 0, 59, 60, "hour", NULL},
    [CRON_HOUR] = {"hour", 0, 23, 24, "day", NULL},
    [CRON_DAY] = {"day of the month", 1, 31, 31, "month", NULL},
    [CRON_MONTH] = {"month", 1, 12, 12, "year", month_names},
    [CRON_WEEKDAY] = {"day of the week", 0, 7, 7, "week", weekday_names},
    [CRON_YEAR] = {"year", CRON_FIRST_YEAR, CRON_LAST_YEAR, 0, NULL, NULL},
};

/* One comma-separated element of a field. */
struct item {
    struct cron_parser *parser;
    enum cron_field kind;
    const struct field *field;
    struct slice whole;
    struct slice rest; /* The part that is not parsed yet. */
};

struct range {
    unsigned first;
    unsigned last; /* May exceed the field's maximum if the range wraps around. */
    unsigned step;
    bool is_hashed;
};

__attribute__((format(printf, 2, 3))) static enum status refuse(const struct item *item,
                                                                const char *format, ...)
{
    char cause[ERROR_MAX_TEXT];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(cause, sizeof cause, format, arguments); /* Our messages are never truncated. */
    va_end(arguments);
    return error_set(item->parser->error, STATUS_INVALID, "the %s \"%.*s\" in cron: %s",
                     item->field->name, (int)item->whole.size, (const char *)item->whole.data,
                     cause);
}

/* --- Values --- */

/* Look up a month or weekday name, which may be abbreviated to three or more letters. */
static bool find_name(const struct field *field, struct slice word, unsigned *value)
{
    for (unsigned i = 0; field->names != NULL && field->names[i] != NULL && word.size >= 3; i++) {
        if (strncasecmp((const char *)word.data, field->names[i], word.size) == 0) {
            *value = field->least + i;
            return true;
        }
    }
    return false;
}

static enum status take_name(struct item *item, unsigned *value)
{
    struct slice rest = item->rest;
    struct slice word = cron_take_letters(&rest);

    if (item->kind == CRON_WEEKDAY && word.size > 3 && (word.data[word.size - 1] | 0x20) == 'l') {
        /* In "friL", the "L" is a suffix and not part of the name: no weekday ends in "l". */
        word.size--;
    }
    if (find_name(item->field, word, value)) {
        item->rest = slice_from(item->rest, word.size);
        return STATUS_OK;
    }
    if (item->field->names != NULL) {
        return refuse(item, "expected a number, or an English name such as %.3s or %s",
                      item->field->names[0], item->field->names[0]);
    }
    return refuse(item, "expected a number from %u to %u, or *", item->field->least,
                  item->field->most);
}

static enum status renumber_weekday(struct item *item, unsigned *value)
{
    item->parser->has_weekday_number = true;
    if (item->parser->numbering == CRON_SUNDAY_IS_UNCLEAR && *value != 0) {
        return refuse(item, "1 is Sunday in Quartz, but Monday in Spring and crontab; write the "
                            "name instead, such as mon-fri, fri#3 or friL");
    }
    if (item->parser->numbering == CRON_SUNDAY_IS_1) {
        if (*value == 0) {
            return refuse(item, "with a year, the days are 1 (Sunday) to 7 (Saturday), as in "
                                "Quartz and EventBridge");
        }
        (*value)--;
    }
    return STATUS_OK;
}

static enum status take_value(struct item *item, unsigned *value)
{
    if (!cron_take_digits(&item->rest, value)) {
        return take_name(item, value);
    }
    if (*value < item->field->least || *value > item->field->most) {
        return refuse(item, "it must be from %u to %u", item->field->least, item->field->most);
    }
    return item->kind == CRON_WEEKDAY ? renumber_weekday(item, value) : STATUS_OK;
}

/* --- Days that depend on the month --- */

/* Parse the text after "L": nothing, "W", or an offset such as "-3". */
static enum status take_end_of_month(struct item *item)
{
    unsigned days = 0;

    if (cron_take(&item->rest, "W")) {
        item->parser->cron->workdays_near |= 1;
        return STATUS_OK;
    }
    if (cron_take(&item->rest, "-") && (!cron_take_digits(&item->rest, &days) || days > 30)) {
        return refuse(item, "L- needs a number of days up to 30");
    }
    item->parser->cron->days_before_end |= UINT32_C(1) << days;
    return STATUS_OK;
}

/* Parse the text after "#": 1 to 5, or "L". */
static enum status take_nth(struct item *item, unsigned weekday)
{
    unsigned nth = 0;

    if (!cron_take(&item->rest, "L") &&
        (!cron_take_digits(&item->rest, &nth) || nth < 1 || nth > 5)) {
        return refuse(item, "# needs a number from 1 to 5, as in mon#1 for the first Monday");
    }
    item->parser->cron->nth_weekdays |= CRON_NTH_BIT(weekday % 7, nth);
    return STATUS_OK;
}

/* Parse a "W", "L" or "#" after @value. Returns STATUS_NOT_FOUND if none that the field allows
 * follows. */
static enum status take_suffix(struct item *item, unsigned value)
{
    if (item->kind == CRON_DAY && cron_take(&item->rest, "W")) {
        item->parser->cron->workdays_near |= UINT32_C(1) << value;
        return STATUS_OK;
    }
    if (item->kind == CRON_WEEKDAY && cron_take(&item->rest, "L")) {
        item->parser->cron->nth_weekdays |= CRON_NTH_BIT(value % 7, 0);
        return STATUS_OK;
    }
    if (item->kind == CRON_WEEKDAY && cron_take(&item->rest, "#")) {
        return take_nth(item, value);
    }
    return STATUS_NOT_FOUND;
}

/* --- Ranges --- */

/* Parse the end of a range, after the "-". */
static enum status take_last(struct item *item, struct range *range)
{
    enum status status = take_value(item, &range->last);

    if (status != STATUS_OK || range->last >= range->first) {
        return status;
    }
    if (item->field->cycle == 0) {
        return refuse(item, "the range ends before it begins");
    }
    range->last += item->field->cycle;
    return STATUS_OK;
}

/* Parse the text after "H" (a value chosen by hash): nothing, or a range such as "(0-7)". */
static enum status take_hashed(struct item *item, struct range *range)
{
    enum status status;

    range->is_hashed = true;
    if (!cron_take(&item->rest, "(")) {
        range->last = item->kind == CRON_DAY       ? DAYS_OF_ALL_MONTHS
                      : item->kind == CRON_WEEKDAY ? SATURDAY
                                                   : range->last;
        return STATUS_OK;
    }
    status = take_value(item, &range->first);
    if (status != STATUS_OK) {
        return status;
    }
    if (!cron_take(&item->rest, "-")) {
        return refuse(item, "H needs a range in its parentheses, as in H(0-7)");
    }
    status = take_last(item, range);
    if (status == STATUS_OK && !cron_take(&item->rest, ")")) {
        return refuse(item, "the closing parenthesis is missing");
    }
    return status;
}

static void warn_of_step(const struct item *item, const struct range *range)
{
    const struct field *field = item->field;
    struct buffer *warnings = item->parser->warnings;
    unsigned span = range->last - range->first;
    bool is_of_days = item->kind == CRON_DAY || item->kind == CRON_WEEKDAY;
    bool fills_cycle = range->last == field->most && range->first - field->least < range->step;

    if (warnings == NULL || field->cycle == 0 || range->step == 1 ||
        (range->step == field->cycle && item->kind != CRON_DAY)) {
        return;
    }
    if (range->step > span) {
        buffer_append_format(warnings,
                             "the step of the %s \"%.*s\" is larger than its range, so it matches "
                             "only once per %s; for a fixed interval, use @every\n",
                             field->name, (int)item->whole.size, (const char *)item->whole.data,
                             field->period);
    } else if (!is_of_days && fills_cycle && field->cycle % range->step != 0) {
        buffer_append_format(warnings,
                             "the step of the %s \"%.*s\" restarts each %s, so the intervals are "
                             "not equal; for a fixed interval, use @every\n",
                             field->name, (int)item->whole.size, (const char *)item->whole.data,
                             field->period);
    }
}

/* Parse the optional step, and add the values of @range to @set. */
static enum status add_range(struct item *item, struct range range, uint64_t set[CRON_SET_WORDS])
{
    const struct field *field = item->field;
    unsigned n_values = range.last - range.first + 1;

    range.step = range.is_hashed ? n_values : 1;
    if (cron_take(&item->rest, "/")) {
        if (!cron_take_digits(&item->rest, &range.step) || range.step == 0) {
            return refuse(item, "the step after / must be a number of at least 1");
        }
        warn_of_step(item, &range);
    }
    if (range.is_hashed) {
        struct slice name = item->parser->name;

        range.first += (unsigned)(XXH3_64bits_withSeed(name.data, name.size, item->kind) %
                                  (range.step < n_values ? range.step : n_values));
    }
    for (unsigned value = range.first; value <= range.last; value += range.step) {
        unsigned bit = field->cycle == 0 ? value - field->least
                                         : field->least + (value - field->least) % field->cycle;

        set[bit / 64] |= UINT64_C(1) << bit % 64;
    }
    return STATUS_OK;
}

static bool has_step(const struct item *item)
{
    return slice_starts_with(item->rest, slice_of_string("/"));
}

/* Parse an item that starts with a value: "5", "1-5", or "5/10" (from 5 to the maximum). */
static enum status take_from_value(struct item *item, struct range range,
                                   uint64_t set[CRON_SET_WORDS])
{
    enum status status = take_value(item, &range.first);

    if (status != STATUS_OK) {
        return status;
    }
    status = take_suffix(item, range.first);
    if (status != STATUS_NOT_FOUND) {
        return status;
    }
    if (cron_take(&item->rest, "-")) {
        status = take_last(item, &range);
        return status == STATUS_OK ? add_range(item, range, set) : status;
    }
    range.last = has_step(item) ? range.last : range.first;
    return add_range(item, range, set);
}

static enum status take_item(struct item *item, uint64_t set[CRON_SET_WORDS])
{
    struct range range = {.first = item->field->least, .last = item->field->most};

    if (item->kind == CRON_WEEKDAY && item->parser->numbering == CRON_SUNDAY_IS_1) {
        range.last = SATURDAY;
    }
    if (item->rest.size == 0) {
        return refuse(item, "a value is missing before or after a comma");
    }
    if (item->kind == CRON_DAY && cron_take(&item->rest, "L")) {
        return take_end_of_month(item);
    }
    if (item->kind == CRON_WEEKDAY && cron_is_word(item->rest, "L")) {
        return refuse(item, "L needs a day before it, as in friL for the last Friday of the month");
    }
    if (item->kind != CRON_YEAR && cron_take(&item->rest, "H")) {
        enum status status = take_hashed(item, &range);

        return status == STATUS_OK ? add_range(item, range, set) : status;
    }
    if (has_step(item) || cron_take(&item->rest, "*") || cron_take(&item->rest, "?")) {
        return add_range(item, range, set);
    }
    return take_from_value(item, range, set);
}

/* --- Whole fields --- */

static void store(struct cron *cron, enum cron_field kind, const uint64_t set[CRON_SET_WORDS])
{
    switch (kind) {
    case CRON_SECOND:
        cron->seconds = set[0];
        break;
    case CRON_MINUTE:
        cron->minutes = set[0];
        break;
    case CRON_HOUR:
        cron->hours = (uint32_t)set[0];
        break;
    case CRON_DAY:
        cron->days = (uint32_t)set[0];
        break;
    case CRON_MONTH:
        cron->months = (uint32_t)set[0];
        break;
    case CRON_WEEKDAY:
        cron->weekdays = (uint32_t)set[0];
        break;
    case CRON_YEAR:
    case CRON_FIELDS:
        memcpy(cron->years, set, sizeof cron->years);
        break;
    }
}

enum status cron_parse_field(struct cron_parser *parser, enum cron_field kind, struct slice text)
{
    uint64_t set[CRON_SET_WORDS] = {0};

    do {
        const uint8_t *comma = memchr(text.data, ',', text.size);
        struct slice whole =
            slice_of(text.data, comma == NULL ? text.size : (size_t)(comma - text.data));
        struct item item = {parser, kind, &fields[kind], whole, whole};
        enum status status = take_item(&item, set);

        if (status != STATUS_OK) {
            return status;
        }
        if (item.rest.size > 0) {
            return refuse(&item, "unexpected \"%c\"; expected a value like 5, 1-5, 1,5 or */5",
                          item.rest.data[0]);
        }
        text = slice_from(text, whole.size);
    } while (cron_take(&text, ","));
    store(parser->cron, kind, set);
    return STATUS_OK;
}
