/* A time zone, read from its TZif file (RFC 8536).
 *
 * The C library supports only one zone per process (TZ), and does not notice when its file changes.
 * A struct zone belongs to the caller, and holds the file's contents from when it was opened. Any
 * thread that may block on disk I/O can call these functions. */
#ifndef HOLDFAST_BASE_ZONE_H
#define HOLDFAST_BASE_ZONE_H

#include "base/core/buffer.h"
#include "base/core/error.h"
#include "base/text/zone_rule.h"

#define ZONE_DIRECTORY "/usr/share/zoneinfo"

#define ZONE_NAME_BYTES 64

struct zone_names {
    /* The zone's name in the correct letter case, or an offset such as "+05:30". */
    char spelled[ZONE_NAME_BYTES + 1];
};

struct zone {
    struct zone_names names;
    /* Private. */
    struct buffer file;
    size_t n_transitions;
    size_t time_bytes;
    const uint8_t *times;   /* Transition times, in ascending order. */
    const uint8_t *type_of; /* For each transition, its index in @types. */
    const uint8_t *types;
    bool has_rule;
    struct zone_rule rule; /* Applies from the last transition on. */
};

/* Open the zone @name, such as Europe/Berlin (case-insensitive), in @directory. UTC and offsets
 * (+05:30, UTC-8) need no file. Returns STATUS_NOT_FOUND if there is no such zone, or if its file
 * is unreadable or damaged. */
MUST_USE enum status zone_open(const char *directory, struct slice name, struct zone *zone);

/* Parse the contents of a TZif file. @bytes must stay valid while @zone is in use. Leap seconds
 * are ignored. Returns false if the data is malformed. */
bool zone_parse(struct slice bytes, struct zone *zone);

/* Seconds that local time is ahead of UTC at @time_s. */
int32_t zone_offset(const struct zone *zone, int64_t time_s);

void zone_close(struct zone *zone);

#endif
