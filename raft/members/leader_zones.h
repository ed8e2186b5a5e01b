/* The zones that the leader should be in (--leader-zones), and how long a leader elsewhere waits
 * before it hands over. raft/protocols/handover.h acts on this. Pure. */
#ifndef HOLDFAST_RAFT_LEADER_ZONES_H
#define HOLDFAST_RAFT_LEADER_ZONES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/error.h"

#define LEADER_ZONES_FIRST_WAIT_MS 60000u

/* STATUS_INVALID unless @list has one or more zone names (base/text/word_list.h). */
MUST_USE enum status leader_zones_check(const char *list, struct error *error);

/* Is @zone in @list, in any letter case? */
bool leader_zones_include(const char *list, const char *zone);

/* Zero it first. */
struct leader_zones_backoff {
    uint64_t attempted_ms;
    uint64_t wait_ms;
};

/* A minute at first, and after a day without an attempt. */
uint64_t leader_zones_wait_ms(const struct leader_zones_backoff *backoff, uint64_t now_ms);

/* Double the wait, up to an hour. Successful attempts count too, because leadership may return. */
void leader_zones_attempted(struct leader_zones_backoff *backoff, uint64_t now_ms);

#endif
