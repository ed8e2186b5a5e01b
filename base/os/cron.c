/* zone.h only maps UTC to local time. Finding a schedule's next run also needs the inverse,
 * which moment_of() computes. cron.h has the rules for local times that a clock change skips or
 * repeats. */
#include "base/os/cron.h"

#include <string.h>

#include "base/text/calendar.h"

#define MINUTE 60
#define HOUR   3600
#define DAY    86400

/* How far ahead to search. A February 29 on a given weekday can be 40 years away. */
#define HORIZON (41ll * 366 * DAY)

#define SUNDAY   0u
#define SATURDAY 6u

/* --- Time zones --- */

/* tzdata has a copy of each zone under this prefix, for clocks that count leap seconds. */
#define LEAP_SECONDS "right/"

/* The zone file is read on every call, so a tzdata update takes effect immediately. */
static enum status open_zone(struct slice name, struct zone *zone)
{
    /* Stored schedules may use the prefix. Strip it, because cluster time ignores leap seconds. */
    if (slice_starts_with(name, slice_of_string(LEAP_SECONDS))) {
        name = slice_from(name, strlen(LEAP_SECONDS));
    }
    return zone_open(ZONE_DIRECTORY, name, zone);
}

static enum status refuse_unknown_zone(struct error *error)
{
    struct zone zone;

    if (open_zone(slice_of_string("Europe/Berlin"), &zone) != STATUS_OK) {
        return error_set(error, STATUS_INVALID,
                         "this node supports only UTC and offsets such as +05:30; install the "
                         "tzdata package on all nodes to use time zones");
    }
    zone_close(&zone);
    return error_set(error, STATUS_INVALID,
                     "unknown time zone; use a name like Europe/Berlin or America/Los_Angeles (not "
                     "an abbreviation like PST), or an offset from -18:00 to +18:00. A new zone "
                     "requires an update of the tzdata package on this node");
}

enum status cron_check_zone(struct slice name, struct zone_names *names, struct error *error)
{
    struct zone zone;

    if (slice_starts_with(name, slice_of_string(LEAP_SECONDS))) {
        return error_set(
            error, STATUS_INVALID,
            "time zones that count leap seconds are not supported; omit \"" LEAP_SECONDS "\"");
    }
    if (slice_equals_string(name, "localtime") || slice_equals_string(name, "posixrules")) {
        return error_set(error, STATUS_INVALID,
                         "this time zone can differ from node to node; use a name like "
                         "Europe/Berlin");
    }
    if (open_zone(name, &zone) != STATUS_OK) {
        return refuse_unknown_zone(error);
    }
    *names = zone.names;
    zone_close(&zone);
    return STATUS_OK;
}

/* Convert @local (wall-clock time, encoded as if it were UTC) to UTC. A repeated local time maps
 * to its first occurrence, and a skipped one to the instant of the clock change. */
static int64_t moment_of(const struct zone *zone, int64_t local)
{
    int64_t before = zone_offset(zone, local - DAY);
    int64_t after = zone_offset(zone, local + DAY);
    int64_t low = local - after;
    int64_t high = local - before;

    if (zone_offset(zone, high) == before) {
        return high;
    }
    if (zone_offset(zone, low) == after) {
        return low;
    }
    while (high - low > 1) {
        int64_t middle = low + (high - low) / 2;

        if (zone_offset(zone, middle) == before) {
            low = middle;
        } else {
            high = middle;
        }
    }
    return high;
}

/* --- Finding the next matching time --- */

static unsigned days_in_month(const struct calendar_time *parts)
{
    return (unsigned)((calendar_month_start(parts->year, parts->month + 1) -
                       calendar_month_start(parts->year, parts->month)) /
                      DAY);
}

/* The day from Monday to Friday that is nearest to @day, within the month of @parts. */
static unsigned workday_near(const struct calendar_time *parts, unsigned day, unsigned last)
{
    unsigned weekday = (parts->weekday + 35 + day - parts->day) % 7;

    if (weekday == SATURDAY) {
        return day == 1 ? 3 : day - 1;
    }
    if (weekday == SUNDAY) {
        return day == last ? day - 2 : day + 1;
    }
    return day;
}

static bool fits_day_of_month(const struct cron *cron, const struct calendar_time *parts,
                              unsigned last)
{
    for (unsigned day = 0; day <= last && cron->workdays_near >> day != 0; day++) {
        if ((cron->workdays_near >> day & 1) != 0 &&
            workday_near(parts, day == 0 ? last : day, last) == parts->day) {
            return true;
        }
    }
    return (cron->days >> parts->day & 1) != 0 ||
           (cron->days_before_end >> (last - parts->day) & 1) != 0;
}

static bool fits_weekday(const struct cron *cron, const struct calendar_time *parts, unsigned last)
{
    return (cron->weekdays >> parts->weekday & 1) != 0 ||
           (cron->nth_weekdays & CRON_NTH_BIT(parts->weekday, (parts->day + 6) / 7)) != 0 ||
           ((cron->nth_weekdays & CRON_NTH_BIT(parts->weekday, 0)) != 0 && parts->day + 7 > last);
}

static bool fits_year(const struct cron *cron, int64_t year)
{
    uint64_t bit = (uint64_t)(year - CRON_FIRST_YEAR);

    return !cron->has_years || (year >= CRON_FIRST_YEAR && year <= CRON_LAST_YEAR &&
                                (cron->years[bit / 64] >> bit % 64 & 1) != 0);
}

static bool fits_day(const struct cron *cron, const struct calendar_time *parts)
{
    unsigned last = days_in_month(parts);
    bool day = fits_day_of_month(cron, parts, last);
    bool weekday = fits_weekday(cron, parts, last);

    if ((cron->months >> parts->month & 1) == 0 || !fits_year(cron, parts->year)) {
        return false;
    }
    return cron->has_days && cron->has_weekdays ? day || weekday : day && weekday;
}

/* Returns false if @cron names only impossible dates, such as February 30. This avoids a futile
 * search up to HORIZON. */
static bool has_any_day(const struct cron *cron)
{
    static const unsigned longest[] = {31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};

    for (unsigned month = 1; month <= 12; month++) {
        uint64_t days = (2ull << longest[month - 1]) - 1;

        if ((cron->months >> month & 1) != 0 && (((cron->days | cron->workdays_near) & days) != 0 ||
                                                 (cron->days_before_end & days >> 1) != 0)) {
            return true;
        }
    }
    return cron->has_days && cron->has_weekdays;
}

/* Seconds to skip from @local (a whole minute); 0 if it matches @cron. */
static int64_t misses_by(const struct cron *cron, int64_t local)
{
    struct calendar_time parts = calendar_split(local);

    /* When skipping a year or month, stop two days before its end. A clock change can move local
     * time ahead by a whole day, so a longer skip could miss a match. */
    if (!fits_year(cron, parts.year) && parts.month < 12) {
        return calendar_month_start(parts.year, 13) - 2 * DAY - local;
    }
    if ((cron->months >> parts.month & 1) == 0 && parts.day < 26) {
        return calendar_month_start(parts.year, parts.month + 1) - 2 * DAY - local;
    }
    if (!fits_day(cron, &parts)) {
        return DAY - (parts.hour * HOUR + parts.minute * MINUTE);
    }
    if ((cron->hours >> parts.hour & 1) == 0) {
        return HOUR - parts.minute * MINUTE;
    }
    return (cron->minutes >> parts.minute & 1) == 0 ? MINUTE : 0;
}

static int64_t end_of_search(const struct cron *cron, int64_t start)
{
    return cron->has_years ? calendar_month_start(CRON_LAST_YEAR, 13) + DAY : start + HORIZON;
}

/* Search in local time, so a time that a clock change repeats matches only once. */
static int64_t next_by_clock(const struct cron *cron, const struct zone *zone, int64_t after)
{
    int64_t local = after + zone_offset(zone, after);
    int64_t end = end_of_search(cron, local);

    local -= local % MINUTE;
    while (local < end) {
        int64_t missed = misses_by(cron, local);

        if (missed == 0) {
            int64_t moment = moment_of(zone, local);

            if (moment > after) {
                return moment;
            }
            missed = MINUTE;
        }
        local += missed;
    }
    return 0;
}

/* Search in UTC, so a local time that a clock change repeats matches twice. */
static int64_t next_by_hours(const struct cron *cron, const struct zone *zone, int64_t after)
{
    int64_t moment = after - after % MINUTE + MINUTE;
    int64_t end = end_of_search(cron, moment);

    while (moment < end) {
        int64_t missed = misses_by(cron, moment + zone_offset(zone, moment));

        if (missed == 0) {
            return moment;
        }
        /* Shorten long skips, because the UTC offset may change on the way. */
        moment += missed > 4 * HOUR ? missed - 3 * HOUR : missed > HOUR ? HOUR : missed;
    }
    return 0;
}

/* The start of the first matching minute after @after; 0 if there is none. */
static int64_t next_minute(const struct cron *cron, const struct zone *zone, int64_t after)
{
    if (!has_any_day(cron)) {
        return 0;
    }
    return cron->is_hourly ? next_by_hours(cron, zone, after) : next_by_clock(cron, zone, after);
}

static enum status next_in(const struct cron *cron, const struct zone *zone, uint64_t after_ms,
                           uint64_t *next_ms)
{
    int64_t after = (int64_t)(after_ms / 1000);
    int64_t start = after - after % MINUTE;
    uint64_t seconds = cron->seconds & UINT64_MAX << (after % MINUTE + 1);
    int64_t next = next_minute(cron, zone, seconds != 0 && start > 0 ? start - 1 : after);

    if (next != start) {
        seconds = cron->seconds;
    }
    *next_ms = next == 0 ? 0 : (uint64_t)(next + __builtin_ctzll(seconds)) * 1000;
    return next == 0 ? STATUS_END : STATUS_OK;
}

enum status cron_next(const struct cron *cron, struct slice zone_name, uint64_t after_ms,
                      uint64_t *next_ms)
{
    struct zone zone;
    enum status status;

    if (cron->every_ms != 0) {
        *next_ms = after_ms + cron->every_ms;
        return STATUS_OK;
    }
    status = open_zone(zone_name, &zone);
    if (status == STATUS_OK) {
        status = next_in(cron, &zone, after_ms, next_ms);
        zone_close(&zone);
    }
    return status;
}

/* Find the next run after the one at @time_ms. If @time_ms does not match under this node's
 * tzdata, a node with different rules computed it. The search then starts an hour later (unless
 * @cron is hourly), so that the same local time does not run twice. */
static enum status next_behind(const struct cron *cron, const struct zone *zone, uint64_t time_ms,
                               uint64_t *next_ms)
{
    uint64_t own_ms;
    enum status status = next_in(cron, zone, time_ms - 1000, &own_ms);

    if (status != STATUS_OK) {
        return status;
    }
    return next_in(cron, zone,
                   own_ms == time_ms || cron->is_hourly ? time_ms : time_ms + HOUR * 1000, next_ms);
}

/* The latest matching second in the minute of @time_ms that is not after @now_ms. */
static uint64_t last_in_minute(const struct cron *cron, uint64_t time_ms, uint64_t now_ms)
{
    uint64_t start_ms = time_ms - time_ms % (MINUTE * UINT64_C(1000));

    for (uint64_t second = MINUTE - 1; start_ms + second * 1000 > time_ms; second--) {
        if ((cron->seconds >> second & 1) != 0 && start_ms + second * 1000 <= now_ms) {
            return start_ms + second * 1000;
        }
    }
    return time_ms;
}

static enum status catch_up_in(const struct cron *cron, const struct zone *zone, uint64_t due_ms,
                               uint64_t now_ms, uint64_t *run_ms, uint64_t *next_ms)
{
    static const uint64_t spans[] = {HOUR, DAY, 32 * DAY, 366 * DAY};
    enum status status = STATUS_OK;

    *run_ms = due_ms;
    /* Look for a recent match in growing windows, to avoid iterating over years of missed runs. */
    for (size_t i = 0; i < sizeof spans / sizeof *spans && *run_ms == due_ms; i++) {
        uint64_t from_ms = now_ms - spans[i] * 1000;
        uint64_t found_ms = 0;

        if (from_ms <= due_ms || from_ms > now_ms) {
            break;
        }
        if (next_in(cron, zone, from_ms, &found_ms) == STATUS_OK && found_ms <= now_ms) {
            *run_ms = found_ms;
        }
    }
    *next_ms = *run_ms;
    while (status == STATUS_OK && *next_ms <= now_ms) {
        *run_ms = last_in_minute(cron, *next_ms, now_ms);
        status = next_behind(cron, zone, *run_ms, next_ms);
    }
    return status;
}

enum status cron_catch_up(const struct cron *cron, struct slice zone_name, uint64_t due_ms,
                          uint64_t now_ms, uint64_t *run_ms, uint64_t *next_ms)
{
    struct zone zone;
    enum status status;

    if (cron->every_ms != 0) {
        *run_ms = due_ms + (now_ms - due_ms) / cron->every_ms * cron->every_ms;
        *next_ms = *run_ms + cron->every_ms;
        return STATUS_OK;
    }
    status = open_zone(zone_name, &zone);
    if (status == STATUS_OK) {
        status = catch_up_in(cron, &zone, due_ms, now_ms, run_ms, next_ms);
        zone_close(&zone);
    }
    return status;
}
