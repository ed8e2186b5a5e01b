/* Tracks how long all members have supported a feature level, for --feature-delay. Pure functions.
 *
 * Every node tracks this, not only the leader, so an election does not restart the delay. Only
 * the time in which the node runs counts. The owner carries it across restarts. */
#ifndef HOLDFAST_RAFT_LEVEL_AGE_H
#define HOLDFAST_RAFT_LEVEL_AGE_H

#include <stdbool.h>
#include <stdint.h>

#include "raft/model/status.h"

struct level_age {
    /* Set by the owner. A new cluster may adopt the first feature level that all members support
     * without the usual waiting period. */
    bool is_new_cluster;
    /* Set by the owner, who may zero it at any time: the result of level_age_get() in this node's
     * last process. It is discarded as soon as another level is seen. */
    struct supported_level saved;
    /* Private. */
    unsigned level; /* Highest level that all members support; 0 if not known yet. */
    uint64_t since_ms;
    bool is_from_start;
};

/* Record that all members currently support @level. Pass 0 if some member's level is unknown. */
void level_age_see(struct level_age *age, unsigned level, uint64_t now_ms);

/* Return the level that was last seen and its age, or @saved if none was seen yet. */
struct supported_level level_age_get(const struct level_age *age, uint64_t now_ms);

/* True if all members have supported @level for @delay_ms, or since a new cluster's start. */
bool level_age_is_over(const struct level_age *age, unsigned level, uint64_t delay_ms,
                       uint64_t now_ms);

#endif
