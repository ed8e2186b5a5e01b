#include "base/text/timestamp.h"

#include <ctype.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <time.h>

#include "base/text/calendar.h"

/* The number that two digits at @text are, or -1. */
static int two_digits(const char *text)
{
    return isdigit((unsigned char)text[0]) && isdigit((unsigned char)text[1])
               ? 10 * (text[0] - '0') + (text[1] - '0')
               : -1;
}

/* "Z" or "+01:00" to the end of @text: by how much local time is ahead of UTC. */
static bool take_offset(const char *text, int *offset_s)
{
    int sign = text[0] == '+' ? 1 : -1;
    int hours;
    int minutes = 0;

    if (text[0] == 'Z' || text[0] == 'z') {
        *offset_s = 0;
        return text[1] == '\0';
    }
    if (text[0] != '+' && text[0] != '-') {
        return false;
    }
    hours = two_digits(text + 1);
    if (hours >= 0 && text[3] != '\0') {
        text += text[3] == ':';
        minutes = two_digits(text + 3);
        text += 2;
    }
    *offset_s = sign * (hours * 3600 + minutes * 60);
    return hours >= 0 && hours < 24 && minutes >= 0 && minutes < 60 && text[3] == '\0';
}

static const char *take_fraction(const char *text, unsigned *ms)
{
    unsigned weight = 100;

    *ms = 0;
    if (text[0] != '.' || !isdigit((unsigned char)text[1])) {
        return text;
    }
    for (text++; isdigit((unsigned char)text[0]); text++) {
        *ms += (unsigned)(text[0] - '0') * weight;
        weight /= 10;
    }
    return text;
}

bool timestamp_parse(const char *text, uint64_t *ms)
{
    struct tm parts = {0};
    const char *rest = strptime(text, "%Y-%m-%d", &parts);
    int day = parts.tm_mday;
    unsigned fraction_ms;
    int offset_s;
    int64_t moment_s;

    /* Blanks are skipped by strptime(). */
    if (rest == NULL || (rest[0] != 'T' && rest[0] != 't' && rest[0] != ' ')) {
        return false;
    }
    moment_s = timegm(&parts);
    if (parts.tm_mday != day) {
        return false; /* The 30th of February is in March. */
    }
    rest = strptime(rest + 1, "%H:%M:%S", &parts);
    if (rest == NULL || !take_offset(take_fraction(rest, &fraction_ms), &offset_s)) {
        return false;
    }
    moment_s += parts.tm_hour * 3600 + parts.tm_min * 60 + parts.tm_sec - offset_s;
    if (moment_s < 0) {
        return false;
    }
    *ms = (uint64_t)moment_s * 1000 + fraction_ms;
    return true;
}

void timestamp_format(uint64_t ms, char text[TIMESTAMP_BYTES])
{
    struct calendar_time parts = calendar_split((int64_t)(ms / 1000));

    (void)snprintf(text, TIMESTAMP_BYTES, "%04" PRId64 "-%02u-%02uT%02u:%02u:%02u.%03uZ",
                   parts.year, parts.month, parts.day, parts.hour, parts.minute, parts.second,
                   (unsigned)(ms % 1000)); /* Fits. */
}
