#include "api/input/duration.h"

#include "storage/json/jsontext.h"
#include "storage/json/outline.h"

/* Round @value and check it against @range. A double represents every integer in range exactly. */
static bool round_into(double value, struct duration_range range, uint64_t *ms)
{
    double half_more;

    if (value < 0 && !range.may_be_past) {
        return false;
    }
    if (value > 0 && value < 1 && range.least_ms > 0) {
        value = 1;
    }
    half_more = (value < 0 ? 0 : value) + 0.5;
    if (half_more < (double)range.least_ms || half_more >= (double)range.most_ms + 1) {
        return false;
    }
    *ms = (uint64_t)half_more;
    return true;
}

bool duration_of_json(const json_t *value, struct duration_range range, uint64_t *ms)
{
    return json_is_number(value) && round_into(json_number_value(value), range, ms);
}

bool duration_of_text(struct slice text, struct duration_range range, uint64_t *ms)
{
    struct error error;
    int64_t whole;
    json_t *value;
    bool is_good;

    if (jsontext_integer(text, &whole)) { /* Fast path without allocation. */
        return round_into((double)whole, range, ms);
    }
    if (outline_parse(text, NULL, &value, &error) != STATUS_OK) {
        return false;
    }
    is_good = duration_of_json(value, range, ms);
    json_decref(value);
    return is_good;
}
