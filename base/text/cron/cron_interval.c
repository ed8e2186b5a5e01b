/* Parses the interval after "@every" or in "rate()": "90s", "1h30m", "1.5h", "5 minutes". */
#include "base/text/cron/cron_parser.h"

#define SECOND_MS UINT64_C(1000)
#define MINUTE_MS (60 * SECOND_MS)
#define HOUR_MS   (60 * MINUTE_MS)
#define DAY_MS    (24 * HOUR_MS)
#define MAX_MS    (366 * DAY_MS)

/* Returns 0 if @word is not a unit. "M" is rejected, because it often means months. */
static uint64_t unit_ms(struct slice word)
{
    static const struct {
        const char *names[5];
        uint64_t ms;
    } units[] = {
        {{"ms"}, 1},
        {{"s", "sec", "secs", "second", "seconds"}, SECOND_MS},
        {{"m", "min", "mins", "minute", "minutes"}, MINUTE_MS},
        {{"h", "hr", "hrs", "hour", "hours"}, HOUR_MS},
        {{"d", "day", "days"}, DAY_MS},
        {{"w", "week", "weeks"}, 7 * DAY_MS},
    };

    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        for (size_t k = 0; k < 5 && units[i].names[k] != NULL; k++) {
            if (cron_is_word(word, units[i].names[k]) && !slice_equals_string(word, "M")) {
                return units[i].ms;
            }
        }
    }
    return 0;
}

static void skip_blanks(struct slice *text)
{
    while (text->size > 0 && (text->data[0] == ' ' || text->data[0] == '\t')) {
        *text = slice_from(*text, 1);
    }
}

/* Parse an optional decimal fraction as @numerator / @denominator. */
static void take_fraction(struct slice *text, unsigned *numerator, uint64_t *denominator)
{
    size_t size;

    *numerator = 0;
    *denominator = 1;
    if (!cron_take(text, ".")) {
        return;
    }
    size = text->size;
    (void)cron_take_digits(text, numerator); /* The digits are optional: "1." means 1. */
    for (; size > text->size; size--) {
        *denominator *= 10;
    }
}

/* Ignore a trailing number without a unit, so that a stored "1h30" still means one hour. */
static enum status end_without_unit(struct cron_parser *parser, struct slice rest, unsigned number)
{
    if (rest.size > 0 || parser->cron->every_ms == 0) {
        return error_set(parser->error, STATUS_INVALID, CRON_UNIT_MISSING);
    }
    parser->cron->lacks_unit = true;
    if (parser->warnings != NULL) {
        buffer_append_format(parser->warnings,
                             "the %u at the end of the interval has no unit, and is ignored\n",
                             number);
    }
    return STATUS_OK;
}

/* Parse one number with its unit, and add it to the interval. */
static enum status take_part(struct cron_parser *parser, struct slice *text)
{
    struct slice unit;
    uint64_t denominator;
    unsigned numerator;
    unsigned number;

    if (!cron_take_digits(text, &number)) {
        return error_set(parser->error, STATUS_INVALID,
                         "an interval is a positive number with a unit, as in @every 90s, 1h30m or "
                         "1d");
    }
    take_fraction(text, &numerator, &denominator);
    skip_blanks(text);
    unit = cron_take_letters(text);
    if (unit.size == 0) {
        return end_without_unit(parser, *text, number);
    }
    if (unit_ms(unit) == 0) {
        return error_set(parser->error, STATUS_INVALID,
                         "\"%.*s\" is not a unit of an interval: use s, m, h, d or w; for months "
                         "and years, use @monthly, @yearly or the five fields",
                         (int)unit.size, (const char *)unit.data);
    }
    parser->cron->every_ms += number * unit_ms(unit) + numerator * unit_ms(unit) / denominator;
    skip_blanks(text);
    return STATUS_OK;
}

/* True if @text has only the characters of the intervals that were stored without a last unit. */
static bool is_plain(struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (strchr("0123456789smh", text.data[i]) == NULL) {
            return false;
        }
    }
    return true;
}

enum status cron_parse_interval(struct cron_parser *parser, struct slice text)
{
    const struct cron *cron = parser->cron;
    const bool may_lack_unit = is_plain(text);

    do {
        enum status status = take_part(parser, &text);

        if (status != STATUS_OK) {
            return status;
        }
    } while (text.size > 0 && cron->every_ms <= MAX_MS);
    if (cron->lacks_unit && !may_lack_unit) {
        return error_set(parser->error, STATUS_INVALID, CRON_UNIT_MISSING);
    }
    if (cron->every_ms < SECOND_MS || cron->every_ms > MAX_MS) {
        return error_set(parser->error, STATUS_INVALID, "an interval must be from 1s to 366d");
    }
    if (cron->every_ms % SECOND_MS != 0) {
        return error_set(parser->error, STATUS_INVALID,
                         "an interval must be a whole number of seconds");
    }
    return STATUS_OK;
}
