#include "raft/repair/doubt.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "base/core/mutation.h"
#include "base/os/log.h"
#include "raft/model/member_name.h"

static bool is_in_doubt(const struct doubt *doubt)
{
    return doubt->reason[0] != '\0';
}

const char *doubt_reason(const struct doubt *doubt)
{
    return is_in_doubt(doubt) ? doubt->reason : NULL;
}

bool doubt_is_refilling(const struct doubt *doubt)
{
    return doubt->is_refilling;
}

bool doubt_is_repairing(const struct doubt *doubt)
{
    return doubt->options.view->lacks_own_state || doubt->is_refilling;
}

/* --- Entering and leaving doubt --- */

static void begin(struct doubt *doubt, const char *reason)
{
    (void)snprintf(doubt->reason, sizeof doubt->reason, "%.*s", (int)MEMBER_CAUSE_BYTES,
                   reason); /* The precision limits the length. */
    doubt->target_term = 0;
    doubt->leaderless_since_ms = 0;
    log_warn("raft",
             "this node may have lost log entries that it acknowledged, and does not vote until it "
             "has caught up: %s",
             reason);
}

static void end(struct doubt *doubt, const char *why)
{
    doubt->reason[0] = '\0';
    doubt->witness = 0;
    doubt->is_refilling = false;
    seam_end_refill(doubt->options.seam);
    doubt->options.on_change(doubt->options.data, NULL);
    log_info("raft", "this node is no longer in doubt: {cause}%s", why);
}

void doubt_init(struct doubt *doubt, const struct doubt_options *options)
{
    *doubt = (struct doubt){.options = *options};
}

void doubt_resume(struct doubt *doubt, const char *reason, bool is_refilling)
{
    doubt->is_refilling = is_refilling;
    if (reason[0] != '\0') {
        begin(doubt, reason);
    }
}

void doubt_give_up(struct doubt *doubt)
{
    if (is_in_doubt(doubt)) {
        end(doubt, "the file \"doubt\" was deleted");
    }
}

void doubt_hear_status(struct doubt *doubt, const struct known_peer *peer,
                       const struct frame_status *status)
{
    if (status->leader_id == peer->id && status->term > doubt->target_term &&
        !peer->fork.has_diverged) {
        doubt->target_id = peer->id;
        doubt->target_term = status->term;
        doubt->target_index = status->last_index;
    }
}

/* True if @peer's report shows that this node has lost entries: the peer saw a higher index than
 * this node's log had at startup, and this node has not caught up to that index since. */
static bool is_witness(const struct doubt *doubt, const struct known_peer *peer)
{
    struct seam_view view;

    seam_view(doubt->options.seam, &view);
    return peer->first_seen_index > view.start_index && peer->first_seen_index > doubt->whole_index;
}

void doubt_compare_with_start(struct doubt *doubt, const struct known_peer *peer)
{
    char reason[ERROR_MAX_TEXT];
    struct seam_view view;

    if (!is_witness(doubt, peer) || is_in_doubt(doubt)) {
        return;
    }
    seam_view(doubt->options.seam, &view);
    /* The message always fits in the buffer. */
    (void)snprintf(reason, sizeof reason,
                   "the log ended at index %" PRIu64 ", but %s had seen it reach %" PRIu64
                   "; the data directory may be an old copy",
                   view.start_index, MEMBER_NAME(peer->id), peer->first_seen_index);
    doubt->options.on_change(doubt->options.data, reason);
    begin(doubt, reason);
    doubt->witness = peer->id;
}

void doubt_disregard(struct doubt *doubt, const struct known_peer *peer)
{
    doubt->target_term = doubt->target_id == peer->id ? 0 : doubt->target_term;
    if (doubt->witness != peer->id) {
        return;
    }
    for (unsigned i = 0; i < LIMIT_KNOWN_MEMBERS; i++) {
        if (is_witness(doubt, &doubt->options.peers->list[i])) {
            doubt->witness = doubt->options.peers->list[i].id;
            return;
        }
    }
    end(doubt, "the member that saw it further ahead has another history");
}

static bool reaches_all_voters(const struct doubt *doubt, uint64_t now_ms)
{
    const struct roster *roster = doubt->options.roster;

    for (unsigned i = 0; i < roster->n_peers; i++) {
        const struct roster_peer *peer = &roster->peers[i];
        const struct known_peer *known = known_peers_find(doubt->options.peers, peer->id);

        if (peer->role == NODE_ROLE_VOTER &&
            (!roster_is_fresh(peer, ROSTER_FRESH_MS, now_ms) ||
             roster_unreached_ms(roster, peer, now_ms) != 0 ||
             (known != NULL && known_peer_is_under_repair(known)))) {
            return false;
        }
    }
    return roster->own_role != NODE_ROLE_NONE;
}

static bool knows_later_term(const struct doubt *doubt, uint64_t term)
{
    for (unsigned i = 0; i < LIMIT_KNOWN_MEMBERS; i++) {
        if (doubt->options.peers->list[i].first_term > term) {
            return true;
        }
    }
    return false;
}

/* True if this node has the leader's entries through target_index. They must be committed as well
 * as persisted, because only a follower's committed entries are known to match the leader's. */
static bool has_caught_up(const struct doubt *doubt)
{
    const struct seam_view *view = doubt->options.view;

    if (MUTATION(rule24_doubt_ends_early)) {
        return view->leader_id != 0;
    }
    return view->leader_id != 0 && !view->lacks_own_state && view->term == doubt->target_term &&
           !knows_later_term(doubt, view->term) && view->commit_index >= doubt->target_index &&
           view->stored_index >= doubt->target_index;
}

/* Return how long the doubt lasts without a leader.
 *
 * Wait longer if another voter has a newer configuration, so that it can win the election first.
 * Otherwise this node could form a majority of the old voters, and outvote the only complete log.
 * Wait forever only if that configuration is known to be committed. An uncommitted one may leave no
 * node that can win, for example if it demotes the only node that has it. */
static uint64_t leaderless_limit_ms(const struct doubt *doubt)
{
    const uint64_t own_index = doubt->options.view->configuration_index;
    uint64_t voters[LIMIT_MEMBERS];
    const unsigned n_voters = roster_voters(doubt->options.roster, voters);
    uint64_t newest_index = own_index;
    uint64_t settled_index = 0;

    for (unsigned i = 0; i < n_voters; i++) {
        const struct known_peer *known = known_peers_find(doubt->options.peers, voters[i]);

        if (known != NULL && !known->fork.has_diverged) {
            const struct frame_condition *log = &known->whole;

            newest_index = MAX(newest_index, log->configuration_index);
            settled_index = MAX(settled_index, log->settled_index);
        }
    }
    if (newest_index == own_index) {
        return DOUBT_LEADERLESS_MS;
    }
    return settled_index >= newest_index ? UINT64_MAX : DOUBT_MISSED_CHANGE_MS;
}

void doubt_tick(struct doubt *doubt, uint64_t now_ms)
{
    const struct seam_view *view = doubt->options.view;

    doubt->accepts_newer_members = false;
    if (!is_in_doubt(doubt)) {
        return;
    }
    if (view->state == SEAM_LEADER) {
        end(doubt, "it is the leader");
    } else if (has_caught_up(doubt)) {
        doubt->whole_index = doubt->target_index;
        end(doubt, "it has caught up with the leader");
    } else if (view->leader_id != 0 || doubt_is_repairing(doubt) ||
               !reaches_all_voters(doubt, now_ms)) {
        doubt->leaderless_since_ms = 0;
    } else if (doubt->leaderless_since_ms == 0) {
        doubt->leaderless_since_ms = now_ms;
    } else if (now_ms - doubt->leaderless_since_ms >= leaderless_limit_ms(doubt)) {
        end(doubt, "all voters are connected, and none of them has become the leader");
    } else {
        doubt->accepts_newer_members = now_ms - doubt->leaderless_since_ms >= DOUBT_LEADERLESS_MS;
    }
}

/* --- Elections --- */

/* True if the candidate's log is as new as @voter's, and its term is higher than @voter's first
 * reported term. If that holds for all other voters, voting is safe: one of them has each committed
 * entry that this node has lost, and knows the term of each vote that it has forgotten. For a voter
 * under repair, the last report before the repair is used. */
static bool is_safe_with(const struct doubt *doubt, const struct known_peer *voter,
                         const struct seam_ballot *ballot)
{
    const struct frame_condition *log = &voter->whole;

    if (MUTATION(rule24_any_candidate_safe)) {
        return true;
    }
    return voter->was_whole && ballot->term > voter->first_term &&
           (doubt->accepts_newer_members ||
            log->configuration_index <= doubt->options.view->configuration_index) &&
           (ballot->last_term != log->last_term ? ballot->last_term > log->last_term
                                                : ballot->last_index >= log->last_index);
}

bool doubt_allows(struct doubt *doubt, const struct seam_ballot *ballot)
{
    struct roster *roster = doubt->options.roster;

    if (MUTATION(rule24_refilled_log_votes) && doubt->is_refilling) {
        return true;
    }
    if (doubt_is_repairing(doubt)) {
        return false;
    }
    if (!is_in_doubt(doubt)) {
        return true;
    }
    for (unsigned i = 0; i < roster->n_peers; i++) {
        if (roster->peers[i].role == NODE_ROLE_VOTER &&
            !is_safe_with(doubt, known_peers_get(doubt->options.peers, roster, roster->peers[i].id),
                          ballot)) {
            return false;
        }
    }
    /* A node that does not know its own role does not know the voters either, and must not vote. */
    return roster->own_role != NODE_ROLE_NONE;
}
