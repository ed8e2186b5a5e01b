#include "api/http/accept.h"

#include "api/http/header_value.h"
#include "api/http/http.h"

#define FULL_QUALITY 1000u

enum match { MATCH_NONE, MATCH_ANY, MATCH_MAIN_TYPE, MATCH_EXACT };

/* The most specific media range in Accept that matches a media type. */
struct rank {
    enum match match;
    unsigned quality; /* The "q" parameter, in thousandths. */
};

/* Parse a "q" value such as "1", "0.8", or Java's ".2". An invalid value counts as 1. */
static unsigned parse_quality(struct slice text)
{
    struct slice fraction;
    struct slice whole = cut(text, '.', &fraction);
    unsigned quality = 0;
    unsigned weight = FULL_QUALITY / 10;

    if (!slice_equals_string(whole, "0") && (whole.size > 0 || fraction.size == 0)) {
        return FULL_QUALITY;
    }
    for (size_t i = 0; i < fraction.size; i++, weight /= 10) {
        if (fraction.data[i] < '0' || fraction.data[i] > '9') {
            return FULL_QUALITY;
        }
        quality += weight * (unsigned)(fraction.data[i] - '0');
    }
    return quality;
}

static unsigned find_quality(struct slice parameters)
{
    while (parameters.size > 0) {
        struct slice value;
        struct slice name = cut(cut(parameters, ';', &parameters), '=', &value);

        if (equals_ignoring_case(name, "q")) {
            return parse_quality(slice_trim(value));
        }
    }
    return FULL_QUALITY;
}

static enum match match_range(struct slice range, const char *type)
{
    size_t main_size = strcspn(type, "/") + 1;

    if (equals_ignoring_case(range, type)) {
        return MATCH_EXACT;
    }
    if (range.size == main_size + 1 && range.data[main_size] == '*' &&
        strncasecmp((const char *)range.data, type, main_size) == 0) {
        return MATCH_MAIN_TYPE;
    }
    return slice_equals_string(range, "*/*") ? MATCH_ANY : MATCH_NONE;
}

static struct rank rank_of(const struct request *request, const char *type)
{
    struct rank rank = {.match = MATCH_NONE};
    struct slice ranges;
    unsigned position = 0;

    while (request->http != NULL &&
           http_next_header(request->http, request->message, "accept", &position, &ranges)) {
        while (ranges.size > 0) {
            struct slice parameters;
            struct slice range = cut(cut(ranges, ',', &ranges), ';', &parameters);
            enum match match = match_range(range, type);

            if (match > rank.match) {
                rank = (struct rank){.match = match, .quality = find_quality(parameters)};
            }
        }
    }
    return rank;
}

enum accept_preference accept_compare(const struct request *request, const char *other)
{
    struct rank rival = rank_of(request, other);
    struct rank json = rank_of(request, "application/json");

    if (rival.match != MATCH_EXACT || rival.quality == 0 || rival.quality < json.quality) {
        return ACCEPT_PREFERS_JSON;
    }
    return rival.quality == json.quality && json.match == MATCH_EXACT ? ACCEPT_EITHER
                                                                      : ACCEPT_PREFERS_OTHER;
}
