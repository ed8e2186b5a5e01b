#include "base/text/zone_rule.h"

#include "base/text/calendar.h"

#define HOUR_S 3600

/* --- Reading --- */

static bool take(struct slice *text, char character)
{
    bool is_there = text->size > 0 && text->data[0] == (uint8_t)character;

    if (is_there) {
        *text = slice_from(*text, 1);
    }
    return is_there;
}

static bool take_number(struct slice *text, unsigned least, unsigned most, unsigned *number)
{
    size_t size = text->size;

    *number = 0;
    while (text->size > 0 && text->data[0] >= '0' && text->data[0] <= '9' && *number <= most) {
        *number = *number * 10 + (unsigned)(text->data[0] - '0');
        *text = slice_from(*text, 1);
    }
    return text->size < size && *number >= least && *number <= most;
}

/* Skip a zone abbreviation, such as "CET" or "<+0330>". */
static bool skip_abbreviation(struct slice *text)
{
    size_t size = text->size;

    if (take(text, '<')) {
        while (text->size > 0 && text->data[0] != '>') {
            *text = slice_from(*text, 1);
        }
        return take(text, '>');
    }
    while (text->size > 0 && (text->data[0] | 0x20) >= 'a' && (text->data[0] | 0x20) <= 'z') {
        *text = slice_from(*text, 1);
    }
    return text->size < size;
}

/* [+-]h[:mm[:ss]] */
static bool take_time(struct slice *text, unsigned most_hours, int32_t *time_s)
{
    bool is_negative = !take(text, '+') && take(text, '-');
    unsigned hours;
    unsigned minutes = 0;
    unsigned seconds = 0;

    if (!take_number(text, 0, most_hours, &hours) ||
        (take(text, ':') && !take_number(text, 0, 59, &minutes)) ||
        (take(text, ':') && !take_number(text, 0, 59, &seconds))) {
        return false;
    }
    *time_s = (int32_t)(hours * HOUR_S + minutes * 60 + seconds) * (is_negative ? -1 : 1);
    return true;
}

/* POSIX offsets are positive west of UTC, so the sign is inverted. */
static bool take_offset(struct slice *text, int32_t *ahead_s)
{
    int32_t behind_s;

    if (!take_time(text, 24, &behind_s)) {
        return false;
    }
    *ahead_s = -behind_s;
    return true;
}

static bool take_day(struct slice *text, struct zone_change *change)
{
    if (take(text, 'M')) {
        change->kind = ZONE_DAY_OF_A_WEEK;
        return take_number(text, 1, 12, &change->month) && take(text, '.') &&
               take_number(text, 1, 5, &change->week) && take(text, '.') &&
               take_number(text, 0, 6, &change->day);
    }
    change->kind = take(text, 'J') ? ZONE_DAY_OF_365 : ZONE_DAY_OF_YEAR;
    return take_number(text, change->kind == ZONE_DAY_OF_365 ? 1 : 0, 365, &change->day);
}

static bool take_change(struct slice *text, struct zone_change *change)
{
    change->time_s = 2 * HOUR_S;
    return take(text, ',') && take_day(text, change) &&
           (!take(text, '/') || take_time(text, 167, &change->time_s));
}

bool zone_rule_parse(struct slice text, struct zone_rule *rule)
{
    *rule = (struct zone_rule){0};
    if (!skip_abbreviation(&text) || !take_offset(&text, &rule->standard_s)) {
        return false;
    }
    if (text.size == 0) {
        return true;
    }
    rule->has_daylight = true;
    rule->daylight_s = rule->standard_s + HOUR_S;
    if (!skip_abbreviation(&text) ||
        (text.size > 0 && text.data[0] != ',' && !take_offset(&text, &rule->daylight_s))) {
        return false;
    }
    return take_change(&text, &rule->start) && take_change(&text, &rule->end) && text.size == 0;
}

/* --- Computing the UTC offset at a given time --- */

static int64_t days(unsigned n)
{
    return (int64_t)n * CALENDAR_DAY_S;
}

/* The start of the day of @change in @year, in local time. */
static int64_t day_of(const struct zone_change *change, int64_t year)
{
    int64_t first;
    int64_t day;

    if (change->kind == ZONE_DAY_OF_YEAR) {
        return calendar_month_start(year, 1) + days(change->day);
    }
    if (change->kind == ZONE_DAY_OF_365) {
        return change->day < 60 ? calendar_month_start(year, 1) + days(change->day - 1)
                                : calendar_month_start(year, 3) + days(change->day - 60);
    }
    first = calendar_month_start(year, change->month);
    day = first + days((change->day + 7 - calendar_split(first).weekday) % 7) +
          days(7 * (change->week - 1));
    return day < calendar_month_start(year, change->month + 1) ? day : day - days(7);
}

/* The latest occurrence of @change at or before @time_s. @ahead_s is the UTC offset that applies
 * before the change. */
static int64_t last_time_of(const struct zone_change *change, int32_t ahead_s, int64_t time_s)
{
    /* Start with next year, because its change may fall in December of this year. */
    int64_t year = calendar_split(time_s).year + 1;
    int64_t moment;

    do {
        moment = day_of(change, year--) + change->time_s - ahead_s;
    } while (moment > time_s);
    return moment;
}

int32_t zone_rule_offset(const struct zone_rule *rule, int64_t time_s)
{
    /* If daylight saving time starts at the instant it ends, it is in effect all year. */
    bool is_daylight = rule->has_daylight && last_time_of(&rule->start, rule->standard_s, time_s) >=
                                                 last_time_of(&rule->end, rule->daylight_s, time_s);

    return is_daylight ? rule->daylight_s : rule->standard_s;
}
