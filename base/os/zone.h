/* A time zone, read from its file in the format TZif (RFC 8536).
 *
 * The C library knows one zone per process, in the variable TZ, and does not notice when its file
 * changes. A struct zone belongs to its caller, and has what the file had when it was opened. Any
 * thread that may wait for a disk. */
#ifndef HOLDFAST_BASE_ZONE_H
#define HOLDFAST_BASE_ZONE_H

#include "base/core/buffer.h"
#include "base/core/error.h"
#include "base/text/zone_rule.h"

#define ZONE_DIRECTORY "/usr/share/zoneinfo"

#define ZONE_NAME_BYTES 64

struct zone_names {
    char spelled[ZONE_NAME_BYTES + 1]; /* In the right case; an offset is like +05:30. */
    char file[ZONE_NAME_BYTES + 1]; /* Differs for an old name without a file; "" for an offset. */
};

struct zone {
    struct zone_names names;
    /* Private. */
    struct buffer file;
    size_t n_transitions;
    size_t time_bytes;
    const uint8_t *times;   /* Of the transitions, ascending. */
    const uint8_t *type_of; /* For each transition, the number of its type. */
    const uint8_t *types;
    bool has_rule;
    struct zone_rule rule; /* From the last transition on. */
};

/* Open the zone @name, such as Europe/Berlin in any case, in @directory. UTC and offsets (+05:30,
 * UTC-8) need no file. STATUS_NOT_FOUND: there is no such zone, or its file cannot be read or is
 * damaged. */
MUST_USE enum status zone_open(const char *directory, struct slice name, struct zone *zone);

/* The same from the bytes of a file, which stay where they are while @zone is used. Leap seconds
 * are ignored. False: they are not a time zone. */
bool zone_parse(struct slice bytes, struct zone *zone);

/* Seconds that local time is ahead of UTC at @time_s. */
int32_t zone_offset(const struct zone *zone, int64_t time_s);

void zone_close(struct zone *zone);

#endif
