/* The Gregorian calendar, without leap seconds. Unlike gmtime_r(), which applies the leap
 * seconds of the time zone in TZ, these functions are pure. */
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

/* Split @time_s (seconds since 1970-01-01T00:00:00, possibly negative) into date and time. */
struct calendar_time calendar_split(int64_t time_s);

/* The start of a month, in seconds since 1970. @month 13 is January of the next year. */
int64_t calendar_month_start(int64_t year, unsigned month);

#endif
