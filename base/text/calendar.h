/* The Gregorian calendar, without leap seconds. Pure: gmtime_r() is not, as it applies the leap
 * seconds of the time zone in TZ. */
#ifndef HOLDFAST_BASE_CALENDAR_H
#define HOLDFAST_BASE_CALENDAR_H

#include <stdint.h>

#define CALENDAR_DAY_S 86400

struct calendar_time {
    int64_t year;
    unsigned month;   /* 1 to 12. */
    unsigned day;     /* 1 to 31. */
    unsigned weekday; /* 0 is Sunday. */
    unsigned hour;
    unsigned minute;
    unsigned second;
};

/* The parts of @time_s, in seconds since 1970-01-01T00:00:00, which may be negative. */
struct calendar_time calendar_split(int64_t time_s);

/* When a month begins, in the same seconds. @month 13 is January of the next year. */
int64_t calendar_month_start(int64_t year, unsigned month);

#endif
