#include "raft/members/leader_zones.h"

#include <string.h>
#include <strings.h>

#include "base/core/limits.h"
#include "base/text/grammar.h"
#include "base/text/word_list.h"

#define LONGEST_WAIT_MS 3600000u
#define CALM_MS         86400000u

enum status leader_zones_check(const char *list, struct error *error)
{
    struct slice rest = slice_of_string(list);
    struct slice word;
    bool is_empty = true;

    while (word_list_next(&rest, &word)) {
        if (!grammar_is_node_name(word)) {
            return error_set(error, STATUS_INVALID,
                             "\"%.*s\" is not a valid zone: use 1 to %u letters, digits, \"-\", "
                             "\"_\" or \".\", starting with a letter or digit",
                             (int)word.size, (const char *)word.data, LIMIT_NAME_BYTES);
        }
        is_empty = false;
    }
    return is_empty ? error_set(error, STATUS_INVALID, "the list contains no zone") : STATUS_OK;
}

bool leader_zones_include(const char *list, const char *zone)
{
    struct slice rest = slice_of_string(list);
    struct slice word;

    while (word_list_next(&rest, &word)) {
        if (word.size == strlen(zone) &&
            strncasecmp((const char *)word.data, zone, word.size) == 0) {
            return true;
        }
    }
    return false;
}

uint64_t leader_zones_wait_ms(const struct leader_zones_backoff *backoff, uint64_t now_ms)
{
    if (backoff->wait_ms == 0 || now_ms - backoff->attempted_ms >= CALM_MS) {
        return LEADER_ZONES_FIRST_WAIT_MS;
    }
    return backoff->wait_ms;
}

void leader_zones_attempted(struct leader_zones_backoff *backoff, uint64_t now_ms)
{
    uint64_t doubled_ms = 2 * leader_zones_wait_ms(backoff, now_ms);

    backoff->wait_ms = doubled_ms < LONGEST_WAIT_MS ? doubled_ms : LONGEST_WAIT_MS;
    backoff->attempted_ms = now_ms;
}
