/* The yearly rule at the end of a time zone file, such as "CET-1CEST,M3.5.0,M10.5.0/3": the syntax
 * of POSIX's TZ, with the extensions of RFC 8536, section 3.3.1. Pure. */
#ifndef HOLDFAST_BASE_ZONE_RULE_H
#define HOLDFAST_BASE_ZONE_RULE_H

#include "base/core/slice.h"

/* When in a year the clocks change. */
struct zone_change {
    enum {
        ZONE_DAY_OF_YEAR,   /* "59": day of the year, counted from 0. */
        ZONE_DAY_OF_365,    /* "J60": day of the year from 1, not counting February 29. */
        ZONE_DAY_OF_A_WEEK, /* "M3.5.0": month, week (5 is the last), day of the week. */
    } kind;
    unsigned month;
    unsigned week;
    unsigned day;
    /* Local time of the change, in the UTC offset before it; may be negative or exceed 24 h. */
    int32_t time_s;
};

struct zone_rule {
    /* Private. */
    int32_t standard_s; /* UTC offset of standard time, positive east of UTC. */
    bool has_daylight;
    int32_t daylight_s;
    struct zone_change start;
    struct zone_change end;
};

/* Returns false if @text is malformed. */
bool zone_rule_parse(struct slice text, struct zone_rule *rule);

/* The rule of a zone that is always @offset_s ahead of UTC. */
static inline struct zone_rule zone_rule_of_offset(int32_t offset_s)
{
    return (struct zone_rule){.standard_s = offset_s};
}

/* Seconds that local time is ahead of UTC at @time_s. */
int32_t zone_rule_offset(const struct zone_rule *rule, int64_t time_s);

#endif
