#include "raft/repair/doubt.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/core/mutation.h"
#include "base/os/log.h"
#include "raft/model/member_name.h"
#include "storage/schema/feature.h"

/* A frame can be older than an acknowledgment that came on another connection. A log that stays
 * shorter for so long has lost entries. */
#define SHORT_LOG_MS 300U

static void copy_cause(struct slice text, char cause[MEMBER_CAUSE_BYTES + 1])
{
    const size_t size = text.size < MEMBER_CAUSE_BYTES ? text.size : MEMBER_CAUSE_BYTES;

    if (size > 0) {
        memcpy(cause, text.data, size);
    }
    cause[size] = '\0';
}

static bool is_in_doubt(const struct doubt *doubt)
{
    return doubt->reason[0] != '\0';
}

static bool is_repairing(const struct doubt *doubt)
{
    return doubt->options.view->lacks_own_state || doubt->is_refilling;
}

static bool knows_forks(const struct doubt *doubt)
{
    return doubt->level >= FEATURE_LEVEL_REPAIR;
}

static const char *own_cause(const struct doubt *doubt)
{
    if (is_in_doubt(doubt)) {
        return doubt->reason;
    }
    return doubt->postponed[0] != '\0' ? doubt->postponed : doubt->damage;
}

/* --- Peers --- */

/* LIMIT_KNOWN_MEMBERS: there is none. */
static unsigned place_of(const struct doubt *doubt, uint64_t id)
{
    unsigned place = 0;

    while (place < LIMIT_KNOWN_MEMBERS && doubt->peers[place].id != id) {
        place++;
    }
    return place;
}

/* When all places are used, a node that is no member gives up its own, if possible one that is not
 * connected. There are more places than members. */
static struct doubt_peer *peer_of(struct doubt *doubt, uint64_t id)
{
    unsigned place = place_of(doubt, id);

    if (place < LIMIT_KNOWN_MEMBERS) {
        return &doubt->peers[place];
    }
    place = place_of(doubt, 0);
    for (unsigned i = 0; i < LIMIT_KNOWN_MEMBERS && place_of(doubt, 0) == LIMIT_KNOWN_MEMBERS;
         i++) {
        if (roster_find(doubt->options.roster, doubt->peers[i].id) == NULL &&
            (place == LIMIT_KNOWN_MEMBERS || doubt->peers[i].level == 0)) {
            place = i;
        }
    }
    doubt->peers[place] = (struct doubt_peer){.id = id};
    return &doubt->peers[place];
}

enum fork_verdict doubt_judge_forks(const struct doubt *doubt, uint64_t now_ms)
{
    const struct fork *forks[LIMIT_MEMBERS];
    struct doubt_voters voters = doubt->old_voters;
    unsigned n = 0;

    if (!doubt->is_refilling) {
        voters.n = roster_voters(doubt->options.roster, voters.ids);
    }
    for (unsigned i = 0; i < voters.n; i++) {
        const unsigned place = place_of(doubt, voters.ids[i]);

        if (place < LIMIT_KNOWN_MEMBERS) {
            forks[n++] = &doubt->peers[place].fork;
        }
    }
    return fork_judge(forks, n, voters.n, now_ms);
}

/* Reports begin after the peer's first frame, so that this frame is about earlier processes. */
static void tell(struct doubt *doubt, struct doubt_peer *peer, uint64_t now_ms)
{
    const bool has_history =
        peer->level >= FEATURE_LEVEL_REPAIR && doubt->options.feature_level >= FEATURE_LEVEL_REPAIR;
    const struct seam_entry settled = seam_settled(doubt->options.seam);
    struct frame frame = {.type = has_history ? FRAME_CONDITION_HISTORY : FRAME_CONDITION};
    struct seam_view view;

    seam_view(doubt->options.seam, &view);
    frame.condition = (struct frame_condition){
        .seen_index = peer->seen_index,
        .term = view.term,
        .last_index = view.last_index,
        .last_term = view.last_term,
        .configuration_index = view.configuration_index,
        .is_in_doubt = is_in_doubt(doubt),
        .has_set_aside = doubt->damage[0] != '\0',
        .cause = slice_of_string(own_cause(doubt)),
        .is_repairing = view.lacks_own_state || doubt->is_refilling,
        .has_postponed = doubt->postponed[0] != '\0',
        .settled_index = settled.index,
        .settled_term = settled.term,
        .is_forked = fork_is_found(&peer->fork, now_ms),
        .is_outvoted = doubt_judge_forks(doubt, now_ms) != FORK_STAYS,
    };
    if (peer->was_heard) {
        frame.condition.kept_index =
            view.commit_index < view.stored_index ? view.commit_index : view.stored_index;
    }
    peer->was_told = doubt->options.send(doubt->options.data, peer->id, &frame);
}

void doubt_tell(struct doubt *doubt, uint64_t now_ms)
{
    for (unsigned i = 0; i < LIMIT_KNOWN_MEMBERS; i++) {
        if (doubt->peers[i].level >= FEATURE_LEVEL_DAMAGE) {
            tell(doubt, &doubt->peers[i], now_ms);
        }
    }
}

/* Its program may be an older one when it returns. */
void doubt_peer_down(struct doubt *doubt, uint64_t peer)
{
    const unsigned place = place_of(doubt, peer);

    if (place < LIMIT_KNOWN_MEMBERS) {
        doubt->peers[place].level = 0;
        doubt->peers[place].was_told = false;
    }
}

/* --- Beginning and end --- */

static void begin(struct doubt *doubt, const char *reason)
{
    copy_cause(slice_of_string(reason), doubt->reason);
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

void doubt_give_up(struct doubt *doubt)
{
    if (is_in_doubt(doubt)) {
        end(doubt, "the file \"doubt\" was deleted");
    }
}

static bool knows_later_term(const struct doubt *doubt, uint64_t term)
{
    for (unsigned i = 0; i < LIMIT_KNOWN_MEMBERS; i++) {
        if (doubt->peers[i].first_term > term) {
            return true;
        }
    }
    return false;
}

void doubt_hear_status(struct doubt *doubt, uint64_t peer, const struct frame_status *status,
                       uint64_t now_ms)
{
    struct doubt_peer *known = peer_of(doubt, peer);

    known->level = status->feature_level;
    if (status->feature_level < FEATURE_LEVEL_DAMAGE) {
        known->is_cleared = true;
    } else if (!known->was_told) {
        tell(doubt, known, now_ms);
    }
    if (status->leader_id == peer && status->term > doubt->target_term &&
        !known->fork.has_diverged) {
        doubt->target_id = peer;
        doubt->target_term = status->term;
        doubt->target_index = status->last_index;
    }
}

/* Has @peer seen this node further ahead than its log goes? */
static bool is_witness(const struct doubt *doubt, const struct doubt_peer *peer)
{
    struct seam_view view;

    seam_view(doubt->options.seam, &view);
    return peer->first_seen_index > view.start_index && peer->first_seen_index > doubt->whole_index;
}

static void compare_with_start(struct doubt *doubt, const struct doubt_peer *peer)
{
    char reason[ERROR_MAX_TEXT];
    struct seam_view view;

    if (!is_witness(doubt, peer) || is_in_doubt(doubt)) {
        return;
    }
    seam_view(doubt->options.seam, &view);
    (void)snprintf(reason, sizeof reason,
                   "the log ended at index %" PRIu64 ", but %s had seen it reach %" PRIu64
                   "; the data directory may be an old copy",
                   view.start_index, MEMBER_NAME(peer->id), peer->first_seen_index); /* Fits. */
    doubt->options.on_change(doubt->options.data, reason);
    begin(doubt, reason);
    doubt->witness = peer->id;
}

/* What @peer has said of terms and indexes belongs to another history. */
static void begin_conflict(struct doubt *doubt, struct doubt_peer *peer)
{
    log_error("raft", "a member has committed another history than this node member=%s",
              MEMBER_NAME(peer->id));
    if (MUTATION(forked_witness_believed)) {
        return;
    }
    peer->first_term = 0;
    peer->first_seen_index = 0;
    doubt->target_term = doubt->target_id == peer->id ? 0 : doubt->target_term;
    if (doubt->witness != peer->id) {
        return;
    }
    for (unsigned i = 0; i < LIMIT_KNOWN_MEMBERS; i++) {
        if (is_witness(doubt, &doubt->peers[i])) {
            doubt->witness = doubt->peers[i].id;
            return;
        }
    }
    end(doubt, "the member that saw it further ahead has another history");
}

static void publish(struct doubt *doubt, struct doubt_peer *peer)
{
    struct roster_peer *member = roster_find(doubt->options.roster, peer->id);

    peer->trouble.has_diverged = peer->fork.has_diverged;
    if (member != NULL) {
        member->is_in_doubt = peer->trouble.is_in_doubt;
        member->has_postponed = peer->trouble.has_postponed;
        member->has_diverged = peer->trouble.has_diverged;
    }
}

bool doubt_allows_peer(struct doubt *doubt, uint64_t peer, bool contradicts, uint64_t now_ms)
{
    struct doubt_peer *known;

    if (!knows_forks(doubt)) {
        return true;
    }
    known = peer_of(doubt, peer);
    if (contradicts && fork_find(&known->fork, now_ms)) {
        begin_conflict(doubt, known);
        publish(doubt, known);
    }
    return known->is_cleared && !fork_is_conflict(&known->fork, now_ms);
}

/* libraft would never send again what the member has acknowledged in this term. */
static void watch_length(struct doubt *doubt, struct doubt_peer *peer,
                         const struct frame_condition *condition, uint64_t now_ms)
{
    struct seam *seam = doubt->options.seam;

    if (condition->last_index != peer->last.last_index ||
        !seam_lacks_acknowledged(seam, peer->id, condition->last_index, condition->last_term)) {
        peer->short_since_ms = 0;
    } else if (peer->short_since_ms == 0) {
        peer->short_since_ms = now_ms;
    } else if (now_ms - peer->short_since_ms >= SHORT_LOG_MS) {
        peer->short_since_ms = 0;
        log_warn("raft",
                 "a member has lost log entries that it acknowledged; sending them again member=%s "
                 "last_index=%" PRIu64,
                 MEMBER_NAME(peer->id), condition->last_index);
        seam_forget_acknowledged(seam, peer->id);
    }
}

static void compare_histories(struct doubt *doubt, struct doubt_peer *peer,
                              const struct frame_condition *condition, uint64_t now_ms)
{
    const struct seam_entry settled = {.index = condition->settled_index,
                                       .term = condition->settled_term};

    if (knows_forks(doubt) &&
        fork_hear(&peer->fork, condition, seam_contradicts(doubt->options.seam, settled), now_ms)) {
        begin_conflict(doubt, peer);
    }
}

/* Its log says nothing about what it has acknowledged, or it cannot be elected with that log. */
static bool is_under_repair(const struct doubt_peer *peer)
{
    if (MUTATION(rule24_repairing_voter_counted)) {
        return false;
    }
    return peer->last.is_repairing;
}

void doubt_hear(struct doubt *doubt, uint64_t peer, const struct frame *frame, uint64_t now_ms)
{
    const struct frame_condition *condition = &frame->condition;
    struct doubt_peer *known = peer_of(doubt, peer);
    const bool is_first = !known->was_heard;

    known->was_heard = true;
    known->is_cleared = true;
    if (is_first && !known->fork.has_diverged) {
        known->first_term = condition->term;
        known->first_seen_index = condition->seen_index;
    }
    compare_histories(doubt, known, condition, now_ms);
    if (is_first) {
        compare_with_start(doubt, known);
    }
    if (known->level < FEATURE_LEVEL_DAMAGE) {
        known->level = frame->type == FRAME_CONDITION ? FEATURE_LEVEL_DAMAGE : FEATURE_LEVEL_REPAIR;
    }
    if (doubt->level >= FEATURE_LEVEL_DAMAGE && condition->kept_index > known->seen_index) {
        known->seen_index = condition->kept_index;
    }
    watch_length(doubt, known, condition, now_ms);
    known->last = *condition;
    known->last.cause = slice_of(NULL, 0);
    if (!is_under_repair(known)) {
        known->was_whole = true;
        known->whole = known->last;
    }
    known->trouble.is_in_doubt = condition->is_in_doubt;
    known->trouble.has_postponed = condition->has_postponed;
    known->trouble.has_set_aside = condition->has_set_aside;
    known->trouble.is_repairing = condition->is_repairing;
    copy_cause(condition->cause, known->trouble.cause);
    publish(doubt, known);
    if (!known->was_told) {
        tell(doubt, known, now_ms);
    }
}

static bool reaches_all_voters(const struct doubt *doubt, uint64_t now_ms)
{
    const struct roster *roster = doubt->options.roster;

    for (unsigned i = 0; i < roster->n_peers; i++) {
        const struct roster_peer *peer = &roster->peers[i];
        const unsigned place = place_of(doubt, peer->id);

        if (peer->role == NODE_ROLE_VOTER &&
            (!roster_is_fresh(peer, ROSTER_FRESH_MS, now_ms) ||
             roster_unreached_ms(roster, peer, now_ms) != 0 ||
             (place < LIMIT_KNOWN_MEMBERS && is_under_repair(&doubt->peers[place])))) {
            return false;
        }
    }
    return roster->own_role != NODE_ROLE_NONE;
}

/* A follower's commit index covers only entries that match the leader's. */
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

/* When the doubt ends without a leader. If this node lacks a change of members, it could form a
 * majority of the old voters against the only complete log. So that log gets time to win first. A
 * change that is not committed may leave no such candidate, for example if it demotes its holder.
 */
static uint64_t leaderless_limit_ms(const struct doubt *doubt)
{
    const uint64_t own_index = doubt->options.view->configuration_index;
    uint64_t voters[LIMIT_MEMBERS];
    const unsigned n_voters = roster_voters(doubt->options.roster, voters);
    uint64_t newest_index = own_index;
    uint64_t settled_index = 0;

    for (unsigned i = 0; i < n_voters; i++) {
        const unsigned place = place_of(doubt, voters[i]);

        if (place < LIMIT_KNOWN_MEMBERS && !doubt->peers[place].fork.has_diverged) {
            const struct frame_condition *log = &doubt->peers[place].whole;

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
    } else if (view->leader_id != 0 || is_repairing(doubt) || !reaches_all_voters(doubt, now_ms)) {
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

/* An entry that this node has lost, and that was committed, is in the log of another voter. A vote
 * that it has forgotten was for a term that another voter knows. What a voter has said before its
 * repair still holds, as it would if the voter had stopped. */
static bool is_safe_with(const struct doubt *doubt, const struct doubt_peer *voter,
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
    const struct roster *roster = doubt->options.roster;

    if (doubt->level >= FEATURE_LEVEL_DAMAGE && !peer_of(doubt, ballot->peer)->is_cleared) {
        return false;
    }
    if (MUTATION(rule24_refilled_log_votes) && doubt->is_refilling) {
        return true;
    }
    if (is_repairing(doubt)) {
        return false;
    }
    if (!is_in_doubt(doubt)) {
        return true;
    }
    for (unsigned i = 0; i < roster->n_peers; i++) {
        if (roster->peers[i].role == NODE_ROLE_VOTER &&
            !is_safe_with(doubt, peer_of(doubt, roster->peers[i].id), ballot)) {
            return false;
        }
    }
    return roster->own_role != NODE_ROLE_NONE; /* Else it does not know who votes. */
}

/* --- The rest --- */

void doubt_init(struct doubt *doubt, const struct doubt_options *options,
                const struct doubt_start *start)
{
    *doubt = (struct doubt){.options = *options};
    if (start == NULL) {
        return;
    }
    doubt->level = start->level;
    doubt->is_refilling = start->is_refilling;
    doubt->old_voters = start->voters;
    for (unsigned i = 0; i < start->sightings.n; i++) {
        doubt->peers[i].id = start->sightings.list[i].id;
        doubt->peers[i].seen_index = start->sightings.list[i].index;
    }
    if (start->reason[0] != '\0') {
        begin(doubt, start->reason);
    }
}

void doubt_set_level(struct doubt *doubt, unsigned level)
{
    doubt->level = level > doubt->level ? level : doubt->level;
}

void doubt_set_postponed(struct doubt *doubt, const char *cause)
{
    copy_cause(slice_of_string(cause), doubt->postponed);
}

void doubt_set_damage(struct doubt *doubt, const char *cause)
{
    copy_cause(slice_of_string(cause == NULL ? "" : cause), doubt->damage);
}

void doubt_describe(const struct doubt *doubt, uint64_t id, struct member_trouble *trouble)
{
    const unsigned place = place_of(doubt, id);

    if (id != doubt->options.roster->self) {
        *trouble = place < LIMIT_KNOWN_MEMBERS ? doubt->peers[place].trouble
                                               : (struct member_trouble){.is_in_doubt = false};
        return;
    }
    *trouble = (struct member_trouble){
        .is_in_doubt = is_in_doubt(doubt),
        .has_postponed = doubt->postponed[0] != '\0',
        .has_set_aside = doubt->damage[0] != '\0',
        .is_repairing = is_repairing(doubt),
    };
    memcpy(trouble->cause, own_cause(doubt), sizeof trouble->cause);
}

void doubt_sightings(const struct doubt *doubt, struct sightings *sightings)
{
    *sightings = (struct sightings){.n = 0};
    if (knows_forks(doubt)) {
        sightings->kept = seam_kept(doubt->options.seam);
    }
    for (unsigned i = 0; i < LIMIT_KNOWN_MEMBERS; i++) {
        if (doubt->peers[i].seen_index != 0) {
            sightings->list[sightings->n].id = doubt->peers[i].id;
            sightings->list[sightings->n++].index = doubt->peers[i].seen_index;
        }
    }
}
