/* Since when all members know a feature level, as far as this node has heard: --feature-delay.
 *
 * Each node follows that, whoever leads, so a new leader does not begin anew. A node that starts
 * does: it cannot know what the others ran before. Pure. */
#ifndef HOLDFAST_RAFT_LEVEL_AGE_H
#define HOLDFAST_RAFT_LEVEL_AGE_H

#include <stdbool.h>
#include <stdint.h>

struct level_age {
    bool is_new_cluster; /* Set once: what its first members know, they have always known. */
    /* Private. */
    unsigned level; /* That all know; 0: nobody has said. */
    uint64_t since_ms;
    bool is_from_start;
};

/* All members know @level now; 0: not all have said what they know. */
void level_age_see(struct level_age *age, unsigned level, uint64_t now_ms);

/* Have all known @level for @delay_ms? */
bool level_age_is_over(const struct level_age *age, unsigned level, uint64_t delay_ms,
                       uint64_t now_ms);

#endif
