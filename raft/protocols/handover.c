#include "raft/protocols/handover.h"

#include <inttypes.h>

#include "base/os/log.h"
#include "raft/members/lag.h"
#include "raft/model/member_name.h"

#define TRANSFER_PERIOD_MS 200u   /* The minimum interval between handover attempts. */
#define STUCK_MATCH_MS     5000u  /* A follower that makes no progress for this long is stuck. */
#define STUCK_PERIOD_MS    60000u /* The minimum interval between handovers for a stuck follower. */

void handover_init(struct handover *handover, const struct handover_options *options)
{
    *handover = (struct handover){.options = *options};
}

void handover_new_leader(struct handover *handover)
{
    handover->is_impossible = false;
    handover->away_ms = 0;
    handover->has_warned_of_zones = false;
}

static bool is_in_leader_zone(const struct handover *handover, uint64_t id)
{
    const struct membership_row *row = membership_find(handover->options.table, id);

    return handover->options.leader_zones != NULL && row != NULL &&
           leader_zones_include(handover->options.leader_zones, row->zone);
}

/* True unless @peer is drained, damaged, in doubt, diverged, or about to lose its vote. */
static bool may_lead(const struct handover *handover, const struct roster_peer *peer)
{
    return membership_may_lead(handover->options.table, peer->id) && !peer->has_postponed &&
           !peer->is_in_doubt && !peer->has_diverged;
}

/* Return the recently heard voter with the highest match index that needs no state transfer, or
 * 0. With @only_fit, it must also pass may_lead(). A preferred zone only breaks ties. */
static uint64_t best_successor(const struct handover *handover, bool only_fit, uint64_t now_ms)
{
    uint64_t best = 0;
    uint64_t best_index = 0;

    for (unsigned i = 0; i < handover->options.roster->n_peers; i++) {
        const struct roster_peer *peer = &handover->options.roster->peers[i];
        uint64_t index = seam_match_index(handover->options.seam, peer->id);

        if (peer->role == NODE_ROLE_VOTER && roster_is_fresh(peer, ROSTER_FRESH_MS, now_ms) &&
            !peer->status.needs_state && (!only_fit || may_lead(handover, peer)) &&
            (best == 0 || index > best_index ||
             (index == best_index && is_in_leader_zone(handover, peer->id)))) {
            best = peer->id;
            best_index = index;
        }
    }
    return best;
}

uint64_t handover_successor(const struct handover *handover, uint64_t now_ms)
{
    return best_successor(handover, true, now_ms);
}

void handover_try(struct handover *handover, uint64_t now_ms)
{
    uint64_t successor = handover_successor(handover, now_ms);
    enum status status;

    if (handover->options.view->state != SEAM_LEADER ||
        (handover->tried_ms != 0 && now_ms - handover->tried_ms < TRANSFER_PERIOD_MS)) {
        return;
    }
    handover->tried_ms = now_ms;
    status = seam_transfer(handover->options.seam,
                           successor != 0 ? successor : best_successor(handover, false, now_ms));
    handover->is_impossible = status == STATUS_NOT_FOUND;
    if (status == STATUS_OK) {
        log_info("raft", "handing over leadership term=%" PRIu64, handover->options.view->term);
    }
}

void handover_try_successor(struct handover *handover, uint64_t now_ms)
{
    if (handover_successor(handover, now_ms) != 0) {
        handover_try(handover, now_ms);
    }
}

void handover_resign(struct handover *handover)
{
    handover->is_resigning = true;
}

/* True if @peer is a responding voter whose match index has stayed at the same value below the
 * commit index for STUCK_MATCH_MS. */
static bool is_stuck(struct handover *handover, struct roster_peer *peer, uint64_t now_ms)
{
    const struct seam_view *view = handover->options.view;
    uint64_t index = seam_match_index(handover->options.seam, peer->id);

    if (peer->match_term != view->term || peer->match_index != index ||
        index >= view->commit_index || peer->role != NODE_ROLE_VOTER || peer->status.needs_state ||
        peer->has_diverged || !roster_is_fresh(peer, ROSTER_FRESH_MS, now_ms)) {
        peer->match_term = view->term;
        peer->match_index = index;
        peer->match_ms = now_ms;
        return false;
    }
    return now_ms - peer->match_ms >= STUCK_MATCH_MS;
}

/* Hand over leadership if a follower is stuck. The cause may be this leader's replication state,
 * which a new leader would not inherit. Such handovers are rate-limited, because they only do harm
 * if the cause is something else. */
void handover_watch_followers(struct handover *handover, uint64_t now_ms)
{
    if (handover->options.view->state != SEAM_LEADER) {
        return;
    }
    for (unsigned i = 0; i < handover->options.roster->n_peers; i++) {
        struct roster_peer *peer = &handover->options.roster->peers[i];

        if (!is_stuck(handover, peer, now_ms) ||
            (handover->stuck_ms != 0 && now_ms - handover->stuck_ms < STUCK_PERIOD_MS)) {
            continue;
        }
        handover->stuck_ms = now_ms;
        log_warn("raft",
                 "a follower is responding, but its log is not advancing peer=%s index=%" PRIu64,
                 MEMBER_NAME(peer->id), peer->match_index);
        handover_try(handover, now_ms);
    }
}

void handover_watch_resignation(struct handover *handover, uint64_t now_ms)
{
    if (!handover->is_resigning || handover->has_resigned) {
        return;
    }
    if (handover->options.view->state != SEAM_LEADER) {
        handover->has_resigned = true;
    } else {
        handover_try_successor(handover, now_ms);
    }
}

/* --- Preferred zones --- */

static bool is_fit_for_zone(const struct handover *handover, const struct roster_peer *peer,
                            uint64_t now_ms)
{
    return peer->role == NODE_ROLE_VOTER && is_in_leader_zone(handover, peer->id) &&
           may_lead(handover, peer) && roster_is_fresh(peer, ROSTER_FRESH_MS, now_ms) &&
           roster_unreached_ms(handover->options.roster, peer, now_ms) == 0 &&
           !peer->status.needs_state && !peer->status.short_of_disk &&
           peer->lag_ms < LAG_CURRENT_MS;
}

/* Update each peer's unfit_ms. Returns a voter that has passed is_fit_for_zone() for the whole
 * waiting period (leader_zones_wait_ms()), or 0 if there is none. */
static uint64_t watch_candidates(struct handover *handover, uint64_t now_ms)
{
    uint64_t wait_ms = leader_zones_wait_ms(&handover->backoff, now_ms);
    const struct roster_peer *best = NULL;

    for (unsigned i = 0; i < handover->options.roster->n_peers; i++) {
        struct roster_peer *peer = &handover->options.roster->peers[i];

        if (!is_fit_for_zone(handover, peer, now_ms)) {
            peer->unfit_ms = now_ms;
        }
        if (now_ms - peer->unfit_ms >= wait_ms && (best == NULL || peer->lag_ms < best->lag_ms)) {
            best = peer;
        }
    }
    return best != NULL && now_ms - handover->away_ms >= wait_ms ? best->id : 0;
}

/* Warn if no voter is in a preferred zone. A misspelled zone would otherwise go unnoticed. */
static void warn_of_empty_zones(struct handover *handover, uint64_t now_ms)
{
    const struct roster *roster = handover->options.roster;

    if (handover->has_warned_of_zones || now_ms - handover->away_ms < LEADER_ZONES_FIRST_WAIT_MS) {
        return;
    }
    for (unsigned i = 0; i < roster->n_peers; i++) {
        if (roster->peers[i].role == NODE_ROLE_VOTER &&
            is_in_leader_zone(handover, roster->peers[i].id)) {
            return;
        }
    }
    handover->has_warned_of_zones = true;
    log_warn("raft",
             "--leader-zones has no effect, because no voter's --zone is in the list zones=%s",
             handover->options.leader_zones);
}

void handover_watch_zone(struct handover *handover, uint64_t now_ms)
{
    const struct handover_options *options = &handover->options;
    uint64_t successor;

    if (options->leader_zones == NULL || options->view->state != SEAM_LEADER ||
        is_in_leader_zone(handover, options->roster->self)) {
        handover->away_ms = 0;
        return;
    }
    if (handover->away_ms == 0) {
        handover->away_ms = now_ms;
    }
    warn_of_empty_zones(handover, now_ms);
    successor = watch_candidates(handover, now_ms);
    if (successor == 0 || now_ms - handover->tried_ms < TRANSFER_PERIOD_MS) {
        return;
    }
    if (seam_transfer(options->seam, successor) != STATUS_OK) {
        return; /* Another handover is under way. */
    }
    leader_zones_attempted(&handover->backoff, now_ms);
    handover->away_ms = now_ms;
    log_info("raft", "handing over leadership to a preferred zone member=%s term=%" PRIu64,
             MEMBER_NAME(successor), options->view->term);
}
