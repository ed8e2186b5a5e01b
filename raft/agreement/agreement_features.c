/* The cluster's feature level (storage/schema/feature.h): the leader raises it when all members
 * know more.
 */
#include <inttypes.h>

#include "raft/agreement/agreement_private.h"
#include "storage/schema/feature.h"

unsigned agreement_feature_level(const struct agreement *agreement)
{
    unsigned level = agreement->table.feature_level;

    return level > 0 ? level : FEATURE_LEVEL_FIRST; /* Nothing was read yet. */
}

/* What all say that they know, those that are away as they said last; 0: not all have. */
static unsigned known_level(const struct agreement *agreement)
{
    unsigned lowest = agreement->options.feature_level;

    for (unsigned i = 0; i < agreement->roster.n_peers; i++) {
        const struct roster_peer *peer = &agreement->roster.peers[i];

        if (!peer->was_heard) {
            return 0;
        }
        if (peer->status.feature_level < lowest) {
            lowest = peer->status.feature_level;
        }
    }
    return agreement->roster.own_role == NODE_ROLE_NONE ? 0 : lowest;
}

/* Until the level rises, each node can go back to its earlier program. */
static bool is_delayed(struct agreement *agreement, unsigned level)
{
    uint64_t delay_ms = agreement->options.feature_delay_ms;

    if (delay_ms == 0 ||
        level_age_is_over(&agreement->level_age, level, delay_ms, agreement->now_ms)) {
        return false;
    }
    if (agreement->changes.awaited_level != level) {
        agreement->changes.awaited_level = level;
        log_info("cluster",
                 "all members know feature level %u; the cluster will use it when they have known "
                 "it for %" PRIu64 " s",
                 level, delay_ms / 1000);
    }
    return true;
}

void agreement_raise_level(struct agreement *agreement)
{
    struct operation operation = {.kind = OPERATION_FEATURE_RAISE};
    struct membership_view view;
    unsigned level;

    if (agreement->view.state != SEAM_LEADER) {
        agreement->changes.raised_level = 0;
        agreement->changes.awaited_level = 0;
    }
    level_age_see(&agreement->level_age, known_level(agreement), agreement->now_ms);
    /* Whoever is dialled may know less. */
    if (!agreement_may_judge(agreement) || agreement_is_proposing(agreement) ||
        agreement->changes.is_dialling) {
        return;
    }
    agreement_look(agreement, &view);
    level = membership_next_level(&agreement->table, &view);
    if (level == 0 || is_delayed(agreement, level)) {
        return;
    }
    log_info("cluster", "raising the cluster to feature level %u, which all members know", level);
    agreement->changes.raised_level = level;
    operation.feature_level = (uint8_t)level;
    agreement_propose_members(agreement, &operation, 1);
}
