/* Parser for cron expressions: the five fields of crontab(5), the extensions of Quartz, Spring,
 * EventBridge and Jenkins, and intervals such as "@every 90s". Five fields are read as in crontab.
 * With more fields, a day of the week is rejected if these programs would interpret it differently.
 * base/os/cron.h computes the matching times. Pure functions. */
#ifndef HOLDFAST_BASE_CRON_EXPRESSION_H
#define HOLDFAST_BASE_CRON_EXPRESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/buffer.h"
#include "base/core/error.h"
#include "base/core/slice.h"

#define CRON_FIRST_YEAR 1970u
#define CRON_LAST_YEAR  2199u
#define CRON_SET_WORDS  4u

/* The bit in cron.nth_weekdays for the @nth @weekday of a month. @nth is 1 to 5, or 0 for the
 * last. */
#define CRON_NTH_BIT(weekday, nth) (UINT64_C(1) << ((weekday)*8 + (nth)))

struct cron {
    uint64_t every_ms; /* Interval of "@every"; if 0, the bit sets below apply instead. */
    uint64_t seconds;
    uint64_t minutes;
    uint32_t hours;
    uint32_t days;
    uint32_t days_before_end; /* Bit n: n days before the month's last day ("L", "L-3"). */
    uint32_t workdays_near;   /* Bit n: the workday nearest day n ("15W"). Bit 0 is "LW". */
    uint32_t months;
    uint32_t weekdays;              /* Bit 0 is Sunday. */
    uint64_t nth_weekdays;          /* Bits from CRON_NTH_BIT(), for "mon#1" and "friL". */
    uint64_t years[CRON_SET_WORDS]; /* Bit 0 is CRON_FIRST_YEAR. */
    bool has_years;
    /* The day field is restricted. If has_weekdays is also set, either field may match. */
    bool has_days;
    bool has_weekdays;
    bool is_hourly; /* The hour field begins with "*", "?" or "/". */
    /* The interval ends with a number that has no unit and is ignored, as in "1h30". Only stored
     * and imported schedules may have this form; refuse a new one with CRON_UNIT_MISSING. */
    bool lacks_unit;
    /* NULL, or a static message that says why the words are not in the fields that their author
     * meant. Only stored and imported schedules may have such a form; refuse a new one. */
    const char *shift_reason;
};

#define CRON_UNIT_MISSING                                                                          \
    "each number of an interval needs a unit (s, m, h, d or w), as in @every 1h30m"

/* Parse @text into @cron. A hash of the schedule's @name determines the values of "H". Returns
 * STATUS_INVALID, with the reason in @error, if the expression is malformed. */
MUST_USE enum status cron_parse(struct slice text, struct slice name, struct cron *cron,
                                struct error *error);

/* Append a warning line to @lines for each part of the valid expression @text that may not do
 * what its author expects. */
void cron_find_warnings(struct slice text, struct buffer *lines);

/* If @text begins with "CRON_TZ=ZONE" or "TZ=ZONE", remove that and set @zone. */
bool cron_take_zone(struct slice *text, struct slice *zone);

#endif
