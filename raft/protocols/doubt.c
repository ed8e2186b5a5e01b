#include "raft/protocols/doubt.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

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
            (place == LIMIT_KNOWN_MEMBERS || !doubt->peers[i].knows_frame)) {
            place = i;
        }
    }
    doubt->peers[place] = (struct doubt_peer){.id = id};
    return &doubt->peers[place];
}

/* Reports begin after the peer's first frame, so that this frame is about earlier processes. */
static void tell(struct doubt *doubt, struct doubt_peer *peer)
{
    struct frame frame = {.type = FRAME_CONDITION};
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
        .cause = slice_of_string(is_in_doubt(doubt) ? doubt->reason : doubt->damage),
    };
    if (peer->was_heard) {
        frame.condition.kept_index =
            view.commit_index < view.stored_index ? view.commit_index : view.stored_index;
    }
    peer->was_told = doubt->options.send(doubt->options.data, peer->id, &frame);
}

void doubt_tell(struct doubt *doubt)
{
    for (unsigned i = 0; i < LIMIT_KNOWN_MEMBERS; i++) {
        if (doubt->peers[i].knows_frame) {
            tell(doubt, &doubt->peers[i]);
        }
    }
}

/* Its program may be an older one when it returns. */
void doubt_peer_down(struct doubt *doubt, uint64_t peer)
{
    const unsigned place = place_of(doubt, peer);

    if (place < LIMIT_KNOWN_MEMBERS) {
        doubt->peers[place].knows_frame = false;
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

void doubt_hear_status(struct doubt *doubt, uint64_t peer, const struct frame_status *status)
{
    struct doubt_peer *known = peer_of(doubt, peer);

    if (status->feature_level < FEATURE_LEVEL_DAMAGE) {
        known->is_cleared = true;
    } else {
        known->knows_frame = true;
    }
    if (known->knows_frame && !known->was_told) {
        tell(doubt, known);
    }
    if (status->leader_id == peer && status->term > doubt->target_term) {
        doubt->target_term = status->term;
        doubt->target_index = status->last_index;
    }
}

static void compare_with_start(struct doubt *doubt, uint64_t peer, uint64_t seen_index)
{
    char reason[ERROR_MAX_TEXT];
    struct seam_view view;

    seam_view(doubt->options.seam, &view);
    if (seen_index <= view.start_index || is_in_doubt(doubt)) {
        return;
    }
    (void)snprintf(reason, sizeof reason,
                   "the log ended at index %" PRIu64 ", but %s had seen it reach %" PRIu64
                   "; the data directory may be an old copy",
                   view.start_index, MEMBER_NAME(peer), seen_index); /* Fits. */
    doubt->options.on_change(doubt->options.data, reason);
    begin(doubt, reason);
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

void doubt_hear(struct doubt *doubt, uint64_t peer, const struct frame_condition *condition,
                uint64_t now_ms)
{
    struct roster_peer *member = roster_find(doubt->options.roster, peer);
    struct doubt_peer *known = peer_of(doubt, peer);

    if (!known->was_heard) {
        known->was_heard = true;
        known->is_cleared = true;
        known->first_term = condition->term;
        compare_with_start(doubt, peer, condition->seen_index);
    }
    known->knows_frame = true;
    if (doubt->is_enabled && condition->kept_index > known->seen_index) {
        known->seen_index = condition->kept_index;
    }
    watch_length(doubt, known, condition, now_ms);
    known->last = *condition;
    known->last.cause = slice_of(NULL, 0);
    known->trouble.is_in_doubt = condition->is_in_doubt;
    known->trouble.has_set_aside = condition->has_set_aside;
    copy_cause(condition->cause, known->trouble.cause);
    if (member != NULL) {
        member->is_in_doubt = condition->is_in_doubt;
    }
    if (!known->was_told) {
        tell(doubt, known);
    }
}

static bool reaches_all_voters(const struct doubt *doubt, uint64_t now_ms)
{
    const struct roster *roster = doubt->options.roster;

    for (unsigned i = 0; i < roster->n_peers; i++) {
        const struct roster_peer *peer = &roster->peers[i];

        if (peer->role == NODE_ROLE_VOTER && (!roster_is_fresh(peer, ROSTER_FRESH_MS, now_ms) ||
                                              roster_unreached_ms(roster, peer, now_ms) != 0)) {
            return false;
        }
    }
    return roster->own_role != NODE_ROLE_NONE;
}

/* A follower's commit index covers only entries that match the leader's. */
static bool has_caught_up(const struct doubt *doubt)
{
    const struct seam_view *view = doubt->options.view;

    return view->leader_id != 0 && view->term == doubt->target_term &&
           !knows_later_term(doubt, view->term) && view->commit_index >= doubt->target_index &&
           view->stored_index >= doubt->target_index;
}

void doubt_tick(struct doubt *doubt, uint64_t now_ms)
{
    const struct seam_view *view = doubt->options.view;

    if (!is_in_doubt(doubt)) {
        return;
    }
    if (view->state == SEAM_LEADER) {
        end(doubt, "it is the leader");
    } else if (has_caught_up(doubt)) {
        end(doubt, "it has caught up with the leader");
    } else if (view->leader_id != 0 || !reaches_all_voters(doubt, now_ms)) {
        doubt->leaderless_since_ms = 0;
    } else if (doubt->leaderless_since_ms == 0) {
        doubt->leaderless_since_ms = now_ms;
    } else if (now_ms - doubt->leaderless_since_ms >= DOUBT_LEADERLESS_MS) {
        end(doubt, "all voters are connected, and none of them has become the leader");
    }
}

/* --- Elections --- */

/* An entry that this node has lost, and that was committed, is in the log of another voter. A vote
 * that it has forgotten was for a term that another voter knows. */
static bool is_safe_with(const struct doubt *doubt, const struct doubt_peer *voter,
                         const struct seam_ballot *ballot)
{
    const struct frame_condition *log = &voter->last;

    return voter->was_heard && ballot->term > voter->first_term &&
           log->configuration_index <= doubt->options.view->configuration_index &&
           (ballot->last_term != log->last_term ? ballot->last_term > log->last_term
                                                : ballot->last_index >= log->last_index);
}

bool doubt_allows(struct doubt *doubt, const struct seam_ballot *ballot)
{
    const struct roster *roster = doubt->options.roster;

    if (doubt->is_enabled && !peer_of(doubt, ballot->peer)->is_cleared) {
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
    doubt->is_enabled = start->is_enabled;
    for (unsigned i = 0; i < start->sightings.n; i++) {
        doubt->peers[i].id = start->sightings.list[i].id;
        doubt->peers[i].seen_index = start->sightings.list[i].index;
    }
    if (start->reason[0] != '\0') {
        begin(doubt, start->reason);
    }
}

void doubt_enable(struct doubt *doubt)
{
    doubt->is_enabled = true;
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
    trouble->is_in_doubt = is_in_doubt(doubt);
    trouble->has_set_aside = doubt->damage[0] != '\0';
    memcpy(trouble->cause, is_in_doubt(doubt) ? doubt->reason : doubt->damage,
           sizeof trouble->cause);
}

void doubt_sightings(const struct doubt *doubt, struct sightings *sightings)
{
    *sightings = (struct sightings){.n = 0};
    for (unsigned i = 0; i < LIMIT_KNOWN_MEMBERS; i++) {
        if (doubt->peers[i].seen_index != 0) {
            sightings->list[sightings->n].id = doubt->peers[i].id;
            sightings->list[sightings->n++].index = doubt->peers[i].seen_index;
        }
    }
}
