/* A TZif file has a header and a data block with 32-bit times. From version 2 on, they are followed
 * by a second header, the block with 64-bit times, and a rule between two line feeds. Numbers are
 * big-endian.
 *
 *   header   "TZif", the version, 15 unused bytes, the six counts of enum count
 *   block    times of transitions, their types' numbers, types, and parts that are not used here
 *   type     i32 offset from UTC, u8 is daylight saving time, u8 abbreviation */
#include "base/os/zone.h"

#include <fcntl.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "base/core/wire.h"
#include "base/os/files.h"
#include "base/text/zone_index.h"

#define MAX_FILE_BYTES  (64u << 10) /* The largest zone has 4 KiB. */
#define MAX_INDEX_BYTES (1u << 20)  /* The index file has about 110 KiB. */
#define TYPE_BYTES      6
#define MAX_OFFSET_S    (26 * 3600) /* RFC 8536, section 3.2. */

enum count { UT_MARKS, STANDARD_MARKS, LEAPS, TRANSITIONS, TYPES, CHARACTERS, COUNTS };

static int64_t signed_at(const uint8_t *bytes, size_t size)
{
    uint64_t number = bytes[0] >= 0x80 ? UINT64_MAX : 0;

    for (size_t i = 0; i < size; i++) {
        number = number << 8 | bytes[i];
    }
    return (int64_t)number;
}

static int64_t transition_time(const struct zone *zone, size_t transition)
{
    return signed_at(zone->times + transition * zone->time_bytes, zone->time_bytes);
}

static int32_t type_offset(const struct zone *zone, size_t type)
{
    return (int32_t)signed_at(zone->types + type * TYPE_BYTES, 4);
}

/* --- Reading --- */

static bool is_consistent(const struct zone *zone, size_t n_types)
{
    for (size_t i = 0; i < n_types; i++) {
        if (type_offset(zone, i) < -MAX_OFFSET_S || type_offset(zone, i) > MAX_OFFSET_S) {
            return false;
        }
    }
    for (size_t i = 0; i < zone->n_transitions; i++) {
        if (zone->type_of[i] >= n_types ||
            (i > 0 && transition_time(zone, i - 1) >= transition_time(zone, i))) {
            return false;
        }
    }
    return n_types > 0;
}

/* Parse one header and its data block. */
static bool take_block(struct wire_reader *reader, size_t time_bytes, struct zone *zone,
                       uint8_t *version)
{
    struct slice magic = wire_get_raw(reader, 4);
    size_t counts[COUNTS];

    *version = wire_get_u8(reader);
    (void)wire_get_raw(reader, 15); /* Skip the header's unused bytes. */
    for (size_t i = 0; i < COUNTS; i++) {
        /* TZif is big-endian, but wire_get_u32() reads little-endian. */
        counts[i] = __builtin_bswap32(wire_get_u32(reader));
    }
    zone->n_transitions = counts[TRANSITIONS];
    zone->time_bytes = time_bytes;
    zone->times = wire_get_raw(reader, counts[TRANSITIONS] * time_bytes).data;
    zone->type_of = wire_get_raw(reader, counts[TRANSITIONS]).data;
    zone->types = wire_get_raw(reader, counts[TYPES] * TYPE_BYTES).data;
    (void)wire_get_raw(reader, counts[CHARACTERS] + counts[LEAPS] * (time_bytes + 4) +
                                   counts[STANDARD_MARKS] + counts[UT_MARKS]); /* Skip the rest. */
    return !reader->failed && slice_equals_string(magic, "TZif") &&
           is_consistent(zone, counts[TYPES]);
}

static bool take_rule(struct slice footer, struct zone *zone)
{
    const uint8_t *end;

    if (footer.size < 2 || footer.data[0] != '\n') {
        return false;
    }
    footer = slice_from(footer, 1);
    end = memchr(footer.data, '\n', footer.size);
    if (end == NULL) {
        return false;
    }
    footer.size = (size_t)(end - footer.data);
    zone->has_rule = footer.size > 0;
    return !zone->has_rule || zone_rule_parse(footer, &zone->rule);
}

bool zone_parse(struct slice bytes, struct zone *zone)
{
    struct wire_reader reader = wire_reader_of(bytes);
    uint8_t version;

    *zone = (struct zone){0};
    if (!take_block(&reader, 4, zone, &version)) {
        return false;
    }
    return version == 0 || (take_block(&reader, 8, zone, &version) && take_rule(reader.rest, zone));
}

/* Allow only letters, digits, "_", "+" and "-" in slash-separated parts, to prevent path
 * traversal. */
static bool is_zone_name(struct slice name)
{
    bool follows_slash = true;

    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = name.data[i];
        bool is_slash = c == '/';
        bool is_good = (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
                       c == '_' || c == '+' || c == '-' || is_slash;

        if (!is_good || (is_slash && follows_slash)) {
            return false;
        }
        follows_slash = is_slash;
    }
    return !follows_slash && name.size <= ZONE_NAME_BYTES;
}

static bool read_file(const char *directory, struct slice name, size_t max_bytes,
                      struct buffer *bytes)
{
    struct buffer path = BUFFER_EMPTY;
    bool is_read = false;
    int fd;

    buffer_append_format(&path, "%s/%.*s", directory, (int)name.size, (const char *)name.data);
    buffer_append_byte(&path, 0);
    fd = open((const char *)path.data, O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        is_read = files_read(fd, 0, max_bytes, (const char *)path.data, bytes, NULL) == STATUS_OK;
        (void)close(fd); /* Nothing was written. */
    }
    buffer_close(&path);
    return is_read;
}

static void set_name(char text[ZONE_NAME_BYTES + 1], struct slice name)
{
    (void)snprintf(text, ZONE_NAME_BYTES + 1, "%.*s", (int)name.size, (const char *)name.data);
}

static bool open_file(const char *directory, struct slice name, struct zone *zone)
{
    struct buffer file = BUFFER_EMPTY;
    struct zone parsed;

    if (!is_zone_name(name) || !read_file(directory, name, MAX_FILE_BYTES, &file) ||
        !zone_parse(buffer_slice(&file), &parsed)) {
        buffer_close(&file);
        return false;
    }
    parsed.file = file;
    set_name(parsed.names.spelled, name);
    *zone = parsed;
    return true;
}

/* Look up @name in tzdata.zi, which resolves a different letter case or an obsolete alias. */
static bool open_by_index(const char *directory, struct slice name, struct zone *zone)
{
    struct buffer index = BUFFER_EMPTY;
    struct slice spelled;
    struct slice target;
    bool is_open =
        is_zone_name(name) &&
        read_file(directory, slice_of_string(ZONE_INDEX_FILE), MAX_INDEX_BYTES, &index) &&
        zone_index_find(buffer_slice(&index), name, &spelled, &target) &&
        (open_file(directory, spelled, zone) || open_file(directory, target, zone));

    if (is_open) {
        set_name(zone->names.spelled, spelled);
    }
    buffer_close(&index);
    return is_open;
}

static bool begins_with(struct slice name, const char *start)
{
    return name.size >= strlen(start) &&
           strncasecmp((const char *)name.data, start, strlen(start)) == 0;
}

/* Parse an offset such as "8", "08", "0530", "5:30" or "05:30". */
static bool parse_minutes(struct slice text, unsigned *minutes)
{
    bool has_colon = text.size >= 4 && text.data[text.size - 3] == ':';
    unsigned number = 0;

    if (text.size == 0 || text.size > (has_colon ? 5 : 4)) {
        return false;
    }
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] >= '0' && text.data[i] <= '9') {
            number = number * 10 + (unsigned)(text.data[i] - '0');
        } else if (!has_colon || i != text.size - 3) {
            return false;
        }
    }
    number *= text.size <= 2 ? 100 : 1;
    *minutes = number / 100 * 60 + number % 100;
    return number % 100 < 60 && *minutes <= 18 * 60;
}

/* Accept "+05:30", optionally prefixed by "UTC" or "GMT". Plus is east, as in ISO 8601 and Java. */
static bool open_offset(struct slice name, struct zone *zone)
{
    unsigned minutes;

    if (begins_with(name, "UTC") || begins_with(name, "GMT")) {
        name = slice_from(name, 3);
    }
    if ((!begins_with(name, "+") && !begins_with(name, "-")) ||
        !parse_minutes(slice_from(name, 1), &minutes)) {
        return false;
    }
    *zone = (struct zone){
        .has_rule = true,
        .rule = zone_rule_of_offset((int32_t)minutes * (name.data[0] == '-' ? -60 : 60))};
    (void)snprintf(zone->names.spelled, sizeof zone->names.spelled, "%c%02u:%02u", name.data[0],
                   minutes / 60, minutes % 60);
    return true;
}

enum status zone_open(const char *directory, struct slice name, struct zone *zone)
{
    if ((name.size == 3 && begins_with(name, "UTC")) ||
        (name.size == 1 && begins_with(name, "Z"))) {
        *zone = (struct zone){.names = {"UTC"}, .has_rule = true};
        return STATUS_OK;
    }
    return open_file(directory, name, zone) || open_offset(name, zone) ||
                   open_by_index(directory, name, zone)
               ? STATUS_OK
               : STATUS_NOT_FOUND;
}

/* --- Offset lookup --- */

int32_t zone_offset(const struct zone *zone, int64_t time_s)
{
    size_t n_passed = 0;
    size_t high = zone->n_transitions;

    while (n_passed < high) {
        size_t middle = n_passed + (high - n_passed) / 2;

        if (transition_time(zone, middle) <= time_s) {
            n_passed = middle + 1;
        } else {
            high = middle;
        }
    }
    if (n_passed == zone->n_transitions && zone->has_rule) {
        return zone_rule_offset(&zone->rule, time_s);
    }
    return type_offset(zone, n_passed == 0 ? 0 : zone->type_of[n_passed - 1]);
}

void zone_close(struct zone *zone)
{
    buffer_close(&zone->file);
}
