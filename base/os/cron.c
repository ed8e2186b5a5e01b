/* A time zone tells which local time it is at a moment. The way back is computed here, with the
 * rules of cron.h for times that the clocks skip or repeat. */
#include "base/os/cron.h"

#include <string.h>
#include <strings.h>

#include "base/os/zone.h"
#include "base/text/calendar.h"

#define MINUTE 60
#define HOUR   3600
#define DAY    86400

/* February 29 that has to be a certain weekday can be 40 years away. */
#define HORIZON (41ll * 366 * DAY)

/* --- Reading a field --- */

struct field {
    const char *name;
    unsigned least;
    unsigned most;
    const char *names; /* Three letters each, for the numbers from @first_name on; or NULL. */
    unsigned first_name;
};

static const struct field fields[] = {
    {"minute", 0, 59, NULL, 0},
    {"hour", 0, 23, NULL, 0},
    {"day of the month", 1, 31, NULL, 0},
    {"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec", 1},
    {"day of the week", 0, 7, "sunmontuewedthufrisat", 0},
};

#define FIELDS (sizeof fields / sizeof *fields)

static bool take_digits(struct slice *text, unsigned *number)
{
    size_t size = 0;

    *number = 0;
    while (size < text->size && text->data[size] >= '0' && text->data[size] <= '9' && size < 9) {
        *number = *number * 10 + (unsigned)(text->data[size++] - '0');
    }
    *text = slice_from(*text, size);
    return size > 0;
}

static bool take_value(const struct field *field, struct slice *text, unsigned *value)
{
    if (field->names != NULL && text->size >= 3) {
        for (unsigned i = 0; field->names[(size_t)3 * i] != '\0'; i++) {
            if (strncasecmp((const char *)text->data, field->names + (size_t)3 * i, 3) == 0) {
                *value = field->first_name + i;
                *text = slice_from(*text, 3);
                return true;
            }
        }
    }
    return take_digits(text, value) && *value >= field->least && *value <= field->most;
}

static bool take_character(struct slice *text, char character)
{
    if (text->size == 0 || text->data[0] != (uint8_t)character) {
        return false;
    }
    *text = slice_from(*text, 1);
    return true;
}

/* "*", "5", "1-5", each with an optional "/2"; "5/10" is from 5 on. */
static bool take_range(const struct field *field, struct slice *text, uint64_t *set)
{
    unsigned first = field->least;
    unsigned last = field->most;
    unsigned step = 1;

    if (!take_character(text, '*') && !take_character(text, '?')) {
        if (!take_value(field, text, &first)) {
            return false;
        }
        if (take_character(text, '-')) {
            if (!take_value(field, text, &last)) {
                return false;
            }
        } else if (text->size == 0 || text->data[0] != '/') {
            last = first;
        }
    }
    if (take_character(text, '/') && (!take_digits(text, &step) || step == 0)) {
        return false;
    }
    for (unsigned value = first; value <= last; value += step) {
        *set |= UINT64_C(1) << value;
    }
    return first <= last;
}

static bool take_field(const struct field *field, struct slice text, uint64_t *set)
{
    *set = 0;
    do {
        if (!take_range(field, &text, set)) {
            return false;
        }
    } while (take_character(&text, ','));
    return text.size == 0;
}

/* --- Reading the whole --- */

static struct slice take_word(struct slice *text)
{
    size_t size = 0;
    struct slice word;

    *text = slice_trim(*text);
    while (size < text->size && text->data[size] != ' ' && text->data[size] != '\t') {
        size++;
    }
    word = slice_of(text->data, size);
    *text = slice_trim(slice_from(*text, size));
    return word;
}

static bool is_word(struct slice word, const char *name)
{
    return word.size == strlen(name) && strncasecmp((const char *)word.data, name, word.size) == 0;
}

/* "90s", "5m", "1h30m"; at least a second, at most a year. */
static enum status parse_every(struct slice text, struct cron *cron, struct error *error)
{
    uint64_t seconds = 0;
    unsigned number;

    while (text.size > 0) {
        if (!take_digits(&text, &number)) {
            break;
        }
        if (take_character(&text, 's')) {
            seconds += number;
        } else if (take_character(&text, 'm')) {
            seconds += (uint64_t)number * MINUTE;
        } else if (take_character(&text, 'h')) {
            seconds += (uint64_t)number * HOUR;
        } else {
            break;
        }
    }
    if (text.size > 0 || seconds == 0 || seconds > 366ull * DAY) {
        return error_set(error, STATUS_INVALID,
                         "@every needs a time from 1s to a year, like 90s, 5m or 1h30m");
    }
    cron->every_ms = seconds * 1000;
    return STATUS_OK;
}

static bool begins_with_star(struct slice word)
{
    return word.size > 0 && (word.data[0] == '*' || word.data[0] == '?');
}

static enum status parse_fields(struct slice text, struct cron *cron, struct error *error)
{
    uint64_t sets[FIELDS];
    struct slice words[FIELDS];

    for (size_t i = 0; i < FIELDS; i++) {
        words[i] = take_word(&text);
    }
    if (words[FIELDS - 1].size == 0 || text.size > 0) {
        return error_set(error, STATUS_INVALID,
                         "cron needs five fields, like \"0 9 * * mon-fri\": minute, hour, day of "
                         "the month, month, day of the week; or @every with a time");
    }
    for (size_t i = 0; i < FIELDS; i++) {
        if (!take_field(&fields[i], words[i], &sets[i])) {
            return error_set(error, STATUS_INVALID,
                             "the %s in cron must be from %u to %u, like 5, "
                             "1-5, 1,5 or */5",
                             fields[i].name, fields[i].least, fields[i].most);
        }
    }
    cron->minutes = sets[0];
    cron->hours = (uint32_t)sets[1];
    cron->days = (uint32_t)sets[2];
    cron->months = (uint32_t)sets[3];
    cron->weekdays = (uint32_t)((sets[4] | sets[4] >> 7) & 127); /* 7 is Sunday too. */
    cron->is_hourly = begins_with_star(words[1]);
    cron->has_days = !begins_with_star(words[2]);
    cron->has_weekdays = !begins_with_star(words[4]);
    return STATUS_OK;
}

enum status cron_parse(struct slice text, struct cron *cron, struct error *error)
{
    static const struct {
        const char *name;
        const char *fields;
    } names[] = {
        {"@hourly", "0 * * * *"},   {"@daily", "0 0 * * *"},   {"@midnight", "0 0 * * *"},
        {"@weekly", "0 0 * * 0"},   {"@monthly", "0 0 1 * *"}, {"@yearly", "0 0 1 1 *"},
        {"@annually", "0 0 1 1 *"},
    };
    struct slice rest = text;
    struct slice word = take_word(&rest);

    *cron = (struct cron){0};
    if (is_word(word, "@every")) {
        return parse_every(rest, cron, error);
    }
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (is_word(word, names[i].name) && rest.size == 0) {
            return parse_fields(slice_of_string(names[i].fields), cron, error);
        }
    }
    return parse_fields(text, cron, error);
}

/* --- Time zones --- */

/* The zones below this prefix are those of the same names, for clocks that count leap seconds. */
#define LEAP_SECONDS "right/"

/* The file is read for each question, so that an update of tzdata counts at once. */
static enum status open_zone(struct slice name, struct zone *zone)
{
    /* Stored schedules may have such a name. The cluster time does not count leap seconds. */
    if (slice_starts_with(name, slice_of_string(LEAP_SECONDS))) {
        name = slice_from(name, strlen(LEAP_SECONDS));
    }
    return zone_open(ZONE_DIRECTORY, name, zone);
}

enum status cron_check_zone(struct slice name, struct error *error)
{
    struct zone zone;

    if (slice_starts_with(name, slice_of_string(LEAP_SECONDS))) {
        return error_set(error, STATUS_INVALID,
                         "time zones that count leap seconds are not supported; leave out "
                         "\"" LEAP_SECONDS "\"");
    }
    if (slice_equals_string(name, "localtime") || slice_equals_string(name, "posixrules")) {
        return error_set(error, STATUS_INVALID,
                         "this time zone can differ from node to node; use a name like "
                         "Europe/Berlin");
    }
    if (open_zone(name, &zone) != STATUS_OK) {
        return error_set(error, STATUS_INVALID,
                         "this node does not know the time zone; names are like Europe/Berlin, and "
                         "come with the package tzdata");
    }
    zone_close(&zone);
    return STATUS_OK;
}

/* When the clocks show @local, which is counted as if it were UTC. The first time of a repeated
 * one, and the end of the jump for one that is skipped. */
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

/* --- The next time --- */

static bool fits_day(const struct cron *cron, const struct calendar_time *parts)
{
    bool day = (cron->days >> parts->day & 1) != 0;
    bool weekday = (cron->weekdays >> parts->weekday & 1) != 0;

    if ((cron->months >> parts->month & 1) == 0) {
        return false;
    }
    return cron->has_days && cron->has_weekdays ? day || weekday : day && weekday;
}

/* Not for the 30th of February, say. Such a search would go through the whole horizon. */
static bool has_any_day(const struct cron *cron)
{
    static const unsigned longest[] = {31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};

    for (unsigned month = 1; month <= 12; month++) {
        uint64_t days = (2ull << longest[month - 1]) - 1;

        if ((cron->months >> month & 1) != 0 && (cron->days & days) != 0) {
            return true;
        }
    }
    return cron->has_days && cron->has_weekdays;
}

/* How many seconds after @local, a whole minute, it is worth to look again; 0: it fits. */
static int64_t misses_by(const struct cron *cron, int64_t local)
{
    struct calendar_time parts = calendar_split(local);

    /* To two days before the month ends: clocks have been set forward by a whole day. */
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

/* By the clock on the wall. */
static int64_t next_by_clock(const struct cron *cron, const struct zone *zone, int64_t after)
{
    int64_t local = after + zone_offset(zone, after);
    int64_t end = local + HORIZON;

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

/* By the time that passes: what the clocks show twice comes twice. */
static int64_t next_by_hours(const struct cron *cron, const struct zone *zone, int64_t after)
{
    int64_t moment = after - after % MINUTE + MINUTE;
    int64_t end = moment + HORIZON;

    while (moment < end) {
        int64_t missed = misses_by(cron, moment + zone_offset(zone, moment));

        if (missed == 0) {
            return moment;
        }
        /* The clocks may change before a day is over. */
        moment += missed > 4 * HOUR ? missed - 3 * HOUR : missed > HOUR ? HOUR : missed;
    }
    return 0;
}

static enum status next_in(const struct cron *cron, const struct zone *zone, uint64_t after_ms,
                           uint64_t *next_ms)
{
    int64_t after = (int64_t)(after_ms / 1000);
    int64_t next = 0;

    if (has_any_day(cron)) {
        next =
            cron->is_hourly ? next_by_hours(cron, zone, after) : next_by_clock(cron, zone, after);
    }
    *next_ms = (uint64_t)next * 1000;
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

/* The time after @time_ms, which is done. If that is none by the files of this machine, another one
 * found it by other clock changes, and the same local time may come here within an hour. */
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

static enum status catch_up_in(const struct cron *cron, const struct zone *zone, uint64_t due_ms,
                               uint64_t now_ms, uint64_t *run_ms, uint64_t *next_ms)
{
    static const uint64_t spans[] = {HOUR, DAY, 32 * DAY, 366 * DAY};
    enum status status = STATUS_OK;

    *run_ms = due_ms;
    /* Look back as far as one of them has come, so that few are counted after years. */
    for (size_t i = 0; i < sizeof spans / sizeof *spans && *run_ms == due_ms; i++) {
        uint64_t from_ms = now_ms - spans[i] * 1000;
        uint64_t found_ms = 0;

        if (from_ms <= due_ms || from_ms > now_ms) {
            break;
        }
        status = next_in(cron, zone, from_ms, &found_ms);
        if (status == STATUS_OK && found_ms <= now_ms) {
            *run_ms = found_ms;
        }
    }
    *next_ms = *run_ms;
    while (status == STATUS_OK && *next_ms <= now_ms) {
        *run_ms = *next_ms;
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
