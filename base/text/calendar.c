/* Years are counted from March here, so that the leap day is the last day of a year. The calendar
 * repeats after an era of 400 years. */
#include "base/text/calendar.h"

#define ERA_DAYS         146097
#define DAYS_BEFORE_1970 719468 /* Days from 0000-03-01 to 1970-01-01. */
#define THURSDAY         4      /* Weekday of 1970-01-01. */

static int64_t divide_down(int64_t number, int64_t divisor)
{
    return number / divisor - (number % divisor < 0 ? 1 : 0);
}

static unsigned modulo(int64_t number, int64_t divisor)
{
    return (unsigned)((number % divisor + divisor) % divisor);
}

struct calendar_time calendar_split(int64_t time_s)
{
    int64_t day = divide_down(time_s, CALENDAR_DAY_S);
    unsigned of_day = modulo(time_s, CALENDAR_DAY_S);
    unsigned of_era = modulo(day + DAYS_BEFORE_1970, ERA_DAYS);
    unsigned year = (of_era - of_era / 1460 + of_era / 36524 - of_era / 146096) / 365;
    unsigned of_year = of_era - (365 * year + year / 4 - year / 100);
    unsigned month = (5 * of_year + 2) / 153;

    return (struct calendar_time){
        .year = divide_down(day + DAYS_BEFORE_1970, ERA_DAYS) * 400 + year + (month < 10 ? 0 : 1),
        .month = month < 10 ? month + 3 : month - 9,
        .day = of_year - (153 * month + 2) / 5 + 1,
        .weekday = modulo(day + THURSDAY, 7),
        .hour = of_day / 3600,
        .minute = of_day / 60 % 60,
        .second = of_day % 60,
    };
}

int64_t calendar_month_start(int64_t year, unsigned month)
{
    int64_t march_year = month < 3 ? year - 1 : year;
    unsigned march_month = month < 3 ? month + 9 : month - 3;
    unsigned years = modulo(march_year, 400);
    unsigned of_era = 365 * years + years / 4 - years / 100 + (153 * march_month + 2) / 5;

    return (divide_down(march_year, 400) * ERA_DAYS + of_era - DAYS_BEFORE_1970) * CALENDAR_DAY_S;
}
