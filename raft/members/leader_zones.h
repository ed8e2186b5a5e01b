/* The preferred zones for the leader (--leader-zones), and how long a leader in another zone
 * waits before it hands over. Used by raft/protocols/handover.h. Pure functions. */
#ifndef HOLDFAST_RAFT_LEADER_ZONES_H
#define HOLDFAST_RAFT_LEADER_ZONES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/error.h"

#define LEADER_ZONES_FIRST_WAIT_MS 60000u

/* Returns STATUS_INVALID unless @list has one or more valid zone names (base/text/word_list.h). */
MUST_USE enum status leader_zones_check(const char *list, struct error *error);

/* True if @zone is in @list, ignoring case. */
bool leader_zones_include(const char *list, const char *zone);

/* Exponential backoff between handover attempts. Zero it before use. */
struct leader_zones_backoff {
    uint64_t attempted_ms;
    uint64_t wait_ms;
};

/* The wait before a handover. It starts at one minute, and resets after a day without attempts. */
uint64_t leader_zones_wait_ms(const struct leader_zones_backoff *backoff, uint64_t now_ms);

/* Record a handover attempt, which doubles the wait, up to an hour. Successful attempts count
 * too, because leadership may return to this node. */
void leader_zones_attempted(struct leader_zones_backoff *backoff, uint64_t now_ms);

#endif
