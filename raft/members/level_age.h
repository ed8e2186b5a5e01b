/* Tracks how long all members have supported a feature level, for --feature-delay. Pure functions.
 *
 * Every node tracks this, not only the leader, so an election does not restart the delay. A node
 * that restarts begins the delay again, because it cannot know which versions the others ran. */
#ifndef HOLDFAST_RAFT_LEVEL_AGE_H
#define HOLDFAST_RAFT_LEVEL_AGE_H

#include <stdbool.h>
#include <stdint.h>

struct level_age {
    /* Set by the owner. A new cluster may adopt the first feature level that all members support
     * without the usual waiting period. */
    bool is_new_cluster;
    /* Private. */
    unsigned level; /* Highest level that all members support; 0 if not known yet. */
    uint64_t since_ms;
    bool is_from_start;
};

/* Record that all members currently support @level. Pass 0 if some member's level is unknown. */
void level_age_see(struct level_age *age, unsigned level, uint64_t now_ms);

/* True if all members have supported @level for @delay_ms, or since a new cluster's start. */
bool level_age_is_over(const struct level_age *age, unsigned level, uint64_t delay_ms,
                       uint64_t now_ms);

#endif
