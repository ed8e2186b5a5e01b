/* Changes of the members: what an operator asks for, and what the leader does for it.
 *
 * 1. agreement_add_change() takes a request on any node. At each tick it is put to whoever leads,
 * again and again, until the answer is final: asking twice is the same as asking once.
 * 2. The leader judges it (membership.h). For a node that is to join, it first dials it, and offers
 *    it an id, which the node stores.
 * 3. What may be, the leader proposes: a command that changes the replicated table.
 * 4. Whoever leads compares the table with libraft's configuration, and takes one step after the
 *    other until they agree.
 * 5. The leader, asked again, says that it is done.
 *
 * What can go wrong:
 * - The leader is lost before 3: the next one is asked and begins anew; a node that stored an id is
 *   offered the same one. After 3 it goes on by itself.
 * - What is agreed upon waits for members that are not well: the asker is told so after a while.
 * - A leader whose table is older than its term would undo what others did: it waits until it has
 *   executed everything from before its term. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/core/check.h"
#include "base/core/mutation.h"
#include "raft/agreement/agreement_private.h"
#include "raft/model/member_name.h"
#include "storage/schema/feature.h"

#define ASK_PERIOD_MS  100u
#define CHANGE_WAIT_MS 5000u /* Then the asker is told how far it came. */
#define QUIET_PAUSE_MS 1000u /* Between two times that nothing is proposed for a new voter. */
#define TARGET_VOTERS  3u
/* Of MEMBER_CHANGE_UPDATE. */
#define UPDATE_FEATURE_LEVEL 2u
/* Of the leader that is asked for MEMBER_CHANGE_RESTART and later kinds; what it proposes then, all
 * know. */
#define REQUEST_FEATURE_LEVEL 2u
/* Of nodes that join by an invitation. */
#define INVITED_FEATURE_LEVEL 2u
/* Of members that make place and may vote again: leaders before would leave them their vote. */
#define REPLACED_FEATURE_LEVEL 2u

/* --- What the leader knows --- */

/* A leader that was elected just now has no word on how long others were silent before. */
static uint64_t last_sign(const struct agreement *agreement, const struct roster_peer *peer)
{
    return peer->was_heard && peer->heard_ms > agreement->elected_ms ? peer->heard_ms
                                                                     : agreement->elected_ms;
}

static void add_peer(const struct agreement *agreement, const struct roster_peer *peer,
                     struct membership_view *view)
{
    view->members[view->n_members++] = (struct membership_member){
        .id = peer->id,
        .role = peer->role,
        .is_well =
            roster_is_fresh(peer, ROSTER_FRESH_MS, agreement->now_ms) && !peer->status.needs_state,
        .needs_state = peer->status.needs_state,
        .was_heard = peer->was_heard,
        .silent_ms = agreement->now_ms - last_sign(agreement, peer),
        .unheard_ms = agreement->now_ms - (peer->was_heard ? peer->heard_ms : peer->known_ms),
        .feature_level = peer->status.feature_level,
        .match_index = seam_match_index(agreement->seam, peer->id),
    };
}

void agreement_look(const struct agreement *agreement, struct membership_view *view)
{
    const struct seam_view *seam = &agreement->view;

    *view = (struct membership_view){
        .self = agreement->options.self,
        .may_change = seam_may_change(agreement->seam),
        .own_index = seam->own_index,
        .configuration_index = seam->configuration_index,
        .commit_index = seam->commit_index,
        .last_index = seam->last_index,
        .target_voters = agreement->options.target_voters,
        .lost_ms = agreement->options.replace_lost_ms,
    };
    if (agreement->roster.own_role != NODE_ROLE_NONE) {
        view->members[view->n_members++] = (struct membership_member){
            .id = agreement->options.self,
            .role = agreement->roster.own_role,
            .is_well = true,
            .was_heard = true,
            .feature_level = agreement->options.feature_level,
            .match_index = seam->stored_index,
        };
    }
    for (unsigned i = 0; i < agreement->roster.n_peers; i++) {
        add_peer(agreement, &agreement->roster.peers[i], view);
    }
}

bool agreement_may_judge(const struct agreement *agreement)
{
    if (agreement->view.state != SEAM_LEADER || agreement->is_closing ||
        agreement->view.commit_index < agreement->view.own_index) {
        return false;
    }
    if (MUTATION(rule10_earlier_table)) {
        return true;
    }
    return agreement->table.applied_index >= agreement->view.barrier_index;
}

bool agreement_is_proposing(const struct agreement *agreement)
{
    const struct agreement_changes *changes = &agreement->changes;
    const struct pending_bundle *bundle;

    if (changes->sequence == 0) {
        return false;
    }
    if (changes->index != 0) {
        return agreement->table.applied_index < changes->index;
    }
    bundle = batch_find(&agreement->batch, changes->sequence);
    return bundle != NULL && bundle->sequence == changes->sequence;
}

void agreement_propose_members(struct agreement *agreement, struct operation *operations,
                               uint32_t n)
{
    const struct command command = {.n_operations = n, .operations = operations};

    CHECK(!agreement_is_proposing(agreement));
    agreement->changes.index = 0;
    agreement->changes.sequence = agreement_propose_own(agreement, &command);
}

/* --- Judging and proposing --- */

static void operation_of(const struct agreement *agreement, const struct member_change *change,
                         uint64_t id, struct operation *operation)
{
    const struct membership_row *row = membership_find(&agreement->table, id);
    struct member_operation *member = &operation->member;

    *operation = (struct operation){.kind = OPERATION_MEMBER_CHANGE};
    member->id = id;
    if (row != NULL) {
        member->name = slice_of_string(row->name);
        member->peer_address = slice_of_string(row->peer_address);
        member->api_address = slice_of_string(row->api_address);
        member->wanted = row->wanted;
        member->is_drained = row->is_drained;
        member->is_forced = row->is_forced;
    }
    switch (change->kind) {
    case MEMBER_CHANGE_UPDATE:
        CHECK(row != NULL); /* Judged before. */
        operation->kind = OPERATION_MEMBER_PUT;
        member->zone = slice_of_string(row->zone);
        member->version = slice_of_string(row->version);
        if (change->peer_address[0] != '\0') {
            member->peer_address = slice_of_string(change->peer_address);
        }
        if (change->api_address[0] != '\0') {
            member->api_address = slice_of_string(change->api_address);
        }
        return;
    case MEMBER_CHANGE_ROLE:
        member->wanted = change->wanted;
        member->is_forced = change->is_forced;
        return;
    case MEMBER_CHANGE_REMOVE:
        operation->kind = OPERATION_MEMBER_REMOVE;
        member->is_forced = change->is_forced;
        return;
    case MEMBER_CHANGE_DRAIN:
    case MEMBER_CHANGE_RESTART:
        member->is_drained = true;
        return;
    case MEMBER_CHANGE_UNDRAIN:
        member->is_drained = false;
        return;
    default:
        CHECK(membership_is_addition(change->kind));
        operation->kind = OPERATION_MEMBER_ADD;
        member->name = slice_of_string(change->name);
        member->peer_address = slice_of_string(change->peer_address);
        member->api_address = slice_of_string(change->api_address);
        member->zone = slice_of_string(change->zone);
        member->wanted = change->wanted;
    }
}

static const char *kind_text(enum member_change_kind kind)
{
    static const char *const texts[MEMBER_CHANGE_KINDS] = {
        [MEMBER_CHANGE_ADD] = "add a member",
        [MEMBER_CHANGE_ROLE] = "change the role of a member",
        [MEMBER_CHANGE_REMOVE] = "remove a member",
        [MEMBER_CHANGE_DRAIN] = "drain a member",
        [MEMBER_CHANGE_UNDRAIN] = "undrain a member",
        [MEMBER_CHANGE_TRANSFER] = "hand over leadership",
        [MEMBER_CHANGE_UPDATE] = "change the addresses of a member",
        [MEMBER_CHANGE_REPLACE] = "add a member, or replace a lost one",
        [MEMBER_CHANGE_RESTART] = "drain a member for its restart",
    };

    return texts[kind];
}

/* The new node @id gets the vote of the one that is lost, unless it does not want one. */
static void replace_lost(struct agreement *agreement, const struct member_change *change,
                         uint64_t id, const struct membership_row *lost)
{
    const struct member_change removal = {.kind = MEMBER_CHANGE_REMOVE};
    const struct roster_peer *peer = roster_find(&agreement->roster, lost->id);
    struct operation operations[2];

    operation_of(agreement, &removal, lost->id, &operations[0]);
    operation_of(agreement, change, id, &operations[1]);
    if (peer != NULL && peer->role == NODE_ROLE_VOTER && change->wanted == MEMBER_AUTO &&
        !membership_loses_vote(&agreement->table, lost->id)) {
        operations[1].member.wanted = MEMBER_VOTER;
    }
    log_warn("cluster", "replacing a lost member by an empty node name=%s", lost->name);
    agreement_propose_members(agreement, operations, 2);
}

void agreement_carry_out(struct agreement *agreement, const struct member_change *change,
                         const struct membership_judgement *judgement)
{
    const struct membership_row *lost;
    struct operation operation;
    enum status status;

    if (change->kind == MEMBER_CHANGE_TRANSFER) {
        status = seam_transfer(agreement->seam,
                               judgement->id != 0
                                   ? judgement->id
                                   : handover_successor(&agreement->handover, agreement->now_ms));
        if (status == STATUS_OK) {
            log_info("raft", "handing over leadership as requested term=%" PRIu64,
                     agreement->view.term);
        }
        return; /* If not, it is asked again. */
    }
    lost = change->kind == MEMBER_CHANGE_REPLACE
               ? membership_find_name(&agreement->table, change->name)
               : NULL;
    if (lost != NULL && lost->id != judgement->id) {
        replace_lost(agreement, change, judgement->id, lost);
        return;
    }
    operation_of(agreement, change, judgement->id, &operation);
    log_info("cluster", "proposing to %s member=%s", kind_text(change->kind), change->name);
    agreement_propose_members(agreement, &operation, 1);
}

/* Judge a request as the leader, and begin with what it needs. False: it cannot say yet. */
static bool handle(struct agreement *agreement, uint64_t asker, const struct member_change *change,
                   struct membership_judgement *judgement)
{
    struct membership_view view;

    if (!agreement_may_judge(agreement) || agreement_is_proposing(agreement)) {
        return false;
    }
    *judgement = (struct membership_judgement){.verdict = MEMBERSHIP_MAY, .id = change->id};
    agreement_look(agreement, &view);
    /* Only the new node itself knows whether it was offered an id before. */
    if (membership_is_addition(change->kind) &&
        (change->id == 0 || membership_find(&agreement->table, change->id) == NULL)) {
        agreement_begin_dial(agreement, asker, change, judgement);
        return true;
    }
    membership_judge(&agreement->table, &view, change, change->id, judgement);
    if (judgement->verdict == MEMBERSHIP_MAY) {
        agreement_carry_out(agreement, change, judgement);
    }
    return true;
}

/* --- Those who ask --- */

static void finish(struct agreement *agreement, struct member_change *change, enum status status)
{
    queue_remove(&change->base.message.link);
    change->base.status = status;
    agreement->options.answer(agreement->options.data, &change->base); /* It is gone. */
}

static void note(struct agreement *agreement, struct member_change *change,
                 const struct membership_judgement *judgement)
{
    if (judgement->id != 0) {
        change->id = judgement->id;
    }
    change->was_asked = true;
    change->reason = judgement->reason;
    memcpy(change->text, judgement->text, sizeof change->text);
    switch (judgement->verdict) {
    case MEMBERSHIP_DONE:
        finish(agreement, change, STATUS_OK);
        return;
    case MEMBERSHIP_REFUSED:
        finish(agreement, change, STATUS_PERMISSION);
        return;
    case MEMBERSHIP_UNDER_WAY:
        change->was_agreed = true;
        if (change->kind == MEMBER_CHANGE_RESTART) { /* No turn comes when nobody waits for it. */
            finish(agreement, change, STATUS_TIMEOUT);
        }
        return;
    case MEMBERSHIP_MAY:
        return;
    }
}

void agreement_tell(struct agreement *agreement, uint64_t asker, uint64_t number,
                    const struct membership_judgement *judgement)
{
    struct frame frame = {.type = FRAME_CHANGE_ANSWER};

    if (asker == agreement->options.self) {
        struct link *link = queue_first(&agreement->changes.waiting);

        for (; link != NULL; link = queue_next(&agreement->changes.waiting, link)) {
            struct member_change *change =
                CONTAINER_OF(link, struct member_change, base.message.link);

            if (change->number == number) {
                note(agreement, change, judgement);
                return;
            }
        }
        return; /* It was answered meanwhile. */
    }
    frame.change_answer = (struct frame_change_answer){
        .number = number,
        .verdict = judgement->verdict,
        .reason = judgement->reason,
        .id = judgement->id,
        .text = slice_of_string(judgement->text),
    };
    /* If it is lost, it is asked for again. */
    (void)agreement->options.send(agreement->options.data, asker, &frame);
}

/* Another leader's program would end the connection if it did not know what it is asked for. False:
 * @change has to wait, or was refused. */
static bool knows_request(struct agreement *agreement, struct member_change *change)
{
    const struct roster_peer *leader = roster_find(&agreement->roster, agreement->view.leader_id);

    if (leader == NULL || !leader->was_heard) {
        return false;
    }
    if (leader->status.feature_level >= REQUEST_FEATURE_LEVEL) {
        return true;
    }
    change->reason = MEMBER_REASON_VERSION;
    (void)snprintf(
        change->text, sizeof change->text,
        "the leader %s only knows feature level %u, and this needs level %u: upgrade it, "
        "or start it without --feature-level",
        MEMBER_NAME(leader->id), leader->status.feature_level, REQUEST_FEATURE_LEVEL); /* Fits. */
    finish(agreement, change, STATUS_PERMISSION);
    return false;
}

static void ask(struct agreement *agreement, struct member_change *change)
{
    struct membership_judgement judgement;
    bool is_invited = change->invitation[0] != '\0';
    struct frame frame = {.type = is_invited ? FRAME_CHANGE_ASK_INVITED : FRAME_CHANGE_ASK};

    change->asked_ms = agreement->now_ms;
    if (change->from == 0) {
        change->from = agreement->view.leader_id;
    }
    if (agreement->view.state == SEAM_LEADER) {
        if (handle(agreement, agreement->options.self, change, &judgement)) {
            note(agreement, change, &judgement);
        }
        return;
    }
    if (change->kind >= MEMBER_CHANGE_RESTART && !knows_request(agreement, change)) {
        return;
    }
    frame.change_ask = (struct frame_change_ask){
        .number = change->number,
        .kind = change->kind,
        .id = change->id,
        .from = change->from,
        .wanted = change->wanted,
        .is_forced = change->is_forced,
        .name = slice_of_string(change->name),
        .peer_address = slice_of_string(change->peer_address),
        .api_address = slice_of_string(change->api_address),
        .zone = slice_of_string(change->zone),
        .invitation = slice_of_string(change->invitation),
    };
    if (is_invited && agreement_feature_level(agreement) < INVITED_FEATURE_LEVEL) {
        return; /* The leader may not know what that is. */
    }
    if (agreement->options.send(agreement->options.data, agreement->view.leader_id, &frame)) {
        change->was_asked = true;
    }
}

static void take_text(struct slice from, char *to, size_t size)
{
    CHECK(from.size < size); /* frame.c has looked. */
    if (from.size > 0) {
        memcpy(to, from.data, from.size);
    }
    to[from.size] = '\0';
}

void agreement_on_change_ask(struct agreement *agreement, uint64_t peer,
                             const struct frame_change_ask *ask)
{
    struct membership_judgement judgement;
    struct member_change change = {
        .kind = ask->kind,
        .wanted = ask->wanted,
        .is_forced = ask->is_forced,
        .id = ask->id,
        .from = ask->from,
        .number = ask->number,
    };

    take_text(ask->name, change.name, sizeof change.name);
    take_text(ask->peer_address, change.peer_address, sizeof change.peer_address);
    take_text(ask->api_address, change.api_address, sizeof change.api_address);
    take_text(ask->zone, change.zone, sizeof change.zone);
    take_text(ask->invitation, change.invitation, sizeof change.invitation);
    agreement_observe(agreement);
    if (handle(agreement, peer, &change, &judgement)) {
        agreement_tell(agreement, peer, ask->number, &judgement);
    }
}

void agreement_on_change_answer(struct agreement *agreement, uint64_t peer,
                                const struct frame_change_answer *answer)
{
    struct membership_judgement judgement = {
        .verdict = (enum membership_verdict)answer->verdict,
        .reason = answer->reason,
        .id = answer->id,
    };

    (void)peer; /* Whoever led then: what is done stays done, and a refusal was meant. */
    take_text(answer->text, judgement.text, sizeof judgement.text);
    agreement_tell(agreement, agreement->options.self, answer->number, &judgement);
}

void agreement_add_change(struct agreement *agreement, struct member_change *change)
{
    const struct membership_row *row;

    change->number = agreement->changes.next_number++;
    queue_push(&agreement->changes.waiting, &change->base.message.link);
    /* Asked for twice, a removal must not find the name gone. */
    row = membership_find_name(&agreement->table, change->name);
    if (row != NULL && !membership_is_addition(change->kind)) {
        change->id = row->id;
    }
    /* The leader's program may not know this kind of change. */
    if (change->kind == MEMBER_CHANGE_UPDATE &&
        agreement_feature_level(agreement) < UPDATE_FEATURE_LEVEL) {
        change->reason = MEMBER_REASON_VERSION;
        (void)snprintf(change->text, sizeof change->text,
                       "the cluster uses feature level %u, and this needs level %u: upgrade all "
                       "members first",
                       agreement_feature_level(agreement), UPDATE_FEATURE_LEVEL); /* Fits. */
        finish(agreement, change, STATUS_PERMISSION);
    }
}

static void serve(struct agreement *agreement, struct member_change *change)
{
    uint64_t waited_ms = agreement->now_ms - change->base.submitted_ms;

    if (waited_ms >= CHANGE_WAIT_MS) {
        finish(agreement, change,
               change->was_agreed  ? STATUS_TIMEOUT
               : change->was_asked ? STATUS_UNCERTAIN
                                   : STATUS_NO_LEADER);
        return;
    }
    if (!roster_reaches_leader(&agreement->roster, &agreement->view)) {
        if (!change->was_asked && waited_ms >= LIMIT_NO_LEADER_WAIT_MS) {
            finish(agreement, change, STATUS_NO_LEADER);
        }
        return;
    }
    if (change->asked_ms == 0 || agreement->now_ms - change->asked_ms >= ASK_PERIOD_MS) {
        ask(agreement, change);
    }
}

static void serve_all(struct agreement *agreement)
{
    struct link *next;

    for (struct link *link = queue_first(&agreement->changes.waiting); link != NULL; link = next) {
        next = queue_next(&agreement->changes.waiting, link);
        serve(agreement, CONTAINER_OF(link, struct member_change, base.message.link));
    }
}

/* --- Steps --- */

static void end_quiet(struct agreement *agreement)
{
    if (agreement->changes.is_quiet) {
        agreement->changes.is_quiet = false;
        agreement->changes.no_quiet_before_ms = agreement->now_ms + QUIET_PAUSE_MS;
    }
}

/* A member becomes a voter when it has everything that this leader has. Under load that is never
 * so, unless nothing is proposed for as long as it takes to send it there and hear back. False: it
 * has not yet. */
static bool is_level(struct agreement *agreement, uint64_t id)
{
    struct agreement_changes *changes = &agreement->changes;

    if (seam_match_index(agreement->seam, id) == agreement->view.last_index) {
        return true;
    }
    if (!changes->is_quiet && agreement->now_ms >= changes->no_quiet_before_ms) {
        changes->is_quiet = true;
        changes->quiet_ms = agreement->now_ms;
    }
    return false;
}

static const char *step_text(const struct membership_step *step)
{
    if (step->action == MEMBERSHIP_REMOVE) {
        return "is removed";
    }
    return step->action == MEMBERSHIP_ADD || step->role == NODE_ROLE_SPARE ? "becomes a spare"
           : step->role == NODE_ROLE_STANDBY                               ? "becomes a standby"
                                                                           : "becomes a voter";
}

static void take_step(struct agreement *agreement, const struct membership_step *step)
{
    enum status status = STATUS_OK;

    switch (step->action) {
    case MEMBERSHIP_NOTHING:
        return;
    case MEMBERSHIP_HAND_OVER:
        handover_try_successor(&agreement->handover, agreement->now_ms);
        return;
    case MEMBERSHIP_ADD:
        status = seam_add(agreement->seam, step->id);
        break;
    case MEMBERSHIP_ASSIGN:
        if (step->role == NODE_ROLE_VOTER && !is_level(agreement, step->id)) {
            return;
        }
        status = seam_assign(agreement->seam, step->id, step->role);
        break;
    case MEMBERSHIP_REMOVE:
        status = seam_remove(agreement->seam, step->id);
        break;
    }
    end_quiet(agreement);
    if (status == STATUS_OK) {
        log_info("cluster", "a member %s member=%s index=%" PRIu64, step_text(step),
                 MEMBER_NAME(step->id), agreement->view.last_index + 1);
    } else if (log_limit_allows(&agreement->changes.log, agreement->now_ms)) {
        log_warn("cluster", "could not change the configuration of the cluster member=%s: %s",
                 MEMBER_NAME(step->id), status_text(status));
    }
}

static void step(struct agreement *agreement)
{
    struct membership_step next;
    struct membership_view view;

    if (!agreement_may_judge(agreement)) {
        end_quiet(agreement);
        return;
    }
    agreement_look(agreement, &view);
    membership_next(&agreement->table, &view, &next);
    if (next.action != MEMBERSHIP_ASSIGN || next.role != NODE_ROLE_VOTER) {
        end_quiet(agreement);
    }
    take_step(agreement, &next);
}

/* A dead voter that has made place may get a vote again when it is back and one is free. */
static void release_replaced(struct agreement *agreement, uint64_t id)
{
    const struct member_change change = {.kind = MEMBER_CHANGE_ROLE, .wanted = MEMBER_AUTO};
    struct operation operation;

    operation_of(agreement, &change, id, &operation);
    agreement_propose_members(agreement, &operation, 1);
}

/* A voter that is dead for long makes place: at once with its successor, or for nobody. */
static void replace_dead(struct agreement *agreement)
{
    const struct member_change promotion = {.kind = MEMBER_CHANGE_ROLE, .wanted = MEMBER_VOTER};
    struct member_change demotion = {.kind = MEMBER_CHANGE_ROLE, .wanted = MEMBER_STANDBY};
    struct operation operations[2];
    struct membership_view view;
    uint64_t successor;
    uint64_t dead;

    if (agreement->options.replace_dead_ms == 0 || !agreement_may_judge(agreement) ||
        agreement_is_proposing(agreement)) {
        return;
    }
    agreement_look(agreement, &view);
    if (membership_find_replaced(&agreement->table, &view, &dead)) {
        release_replaced(agreement, dead);
        return;
    }
    if (!membership_find_dead(&agreement->table, &view, agreement->options.replace_dead_ms, &dead,
                              &successor)) {
        return;
    }
    log_warn("cluster", "replacing a dead voter by a standby dead=%s standby=%s", MEMBER_NAME(dead),
             MEMBER_NAME(successor));
    if (agreement_feature_level(agreement) >= REPLACED_FEATURE_LEVEL) {
        demotion.wanted = MEMBER_AUTO; /* See makes_place() in membership.c. */
        demotion.is_forced = true;
    }
    operation_of(agreement, &demotion, dead, &operations[0]);
    operation_of(agreement, &promotion, successor, &operations[1]);
    agreement_propose_members(agreement, operations, 2);
}

/* --- Events --- */

/* One that is drained leads only if nobody else can. */
static void watch_drain(struct agreement *agreement)
{
    const struct membership_row *row = membership_find(&agreement->table, agreement->options.self);

    if (agreement->view.state == SEAM_LEADER && row != NULL && row->is_drained &&
        agreement_may_judge(agreement)) {
        handover_try_successor(&agreement->handover, agreement->now_ms);
    }
}

/* This node was removed, and has seen so itself: the others have gone on without it. (One that was
 * given a state, and not yet the log that led to it, may not know yet that it has a role.) */
static void watch_removal(struct agreement *agreement)
{
    struct error error;

    if (agreement->roster.own_role != NODE_ROLE_NONE || agreement->roster.n_peers == 0 ||
        agreement->view.commit_index < agreement->table.applied_index ||
        membership_find_removed(&agreement->table, agreement->options.self) == NULL) {
        return;
    }
    (void)error_set(&error, STATUS_CLOSED,
                    "this node was removed from the cluster"); /* Told below. */
    agreement_exit(agreement, NODE_EXIT_REMOVED, &error);
}

void agreement_members_tick(struct agreement *agreement)
{
    uint64_t limit_ms = 2 * (uint64_t)agreement->options.election_timeout_ms;

    if (agreement->changes.is_quiet &&
        agreement->now_ms - agreement->changes.quiet_ms >= limit_ms) {
        end_quiet(agreement);
    }
    if (agreement->view.state != SEAM_LEADER) {
        agreement->changes.is_dialling = false; /* The asker asks the next one. */
    }
    step(agreement);
    replace_dead(agreement);
    agreement_raise_level(agreement);
    watch_drain(agreement);
    watch_removal(agreement);
    serve_all(agreement);
}

void agreement_members_flush(struct agreement *agreement)
{
    if (agreement->changes.is_quiet) {
        step(agreement);
    }
}

void agreement_set_table(struct agreement *agreement, const struct membership_table *table,
                         uint64_t now_ms)
{
    agreement->now_ms = now_ms;
    if (table->applied_index >= agreement->table.applied_index) {
        membership_table_copy(table, &agreement->table);
    }
}

/* --- Life --- */

void agreement_members_init(struct agreement *agreement)
{
    queue_init(&agreement->changes.waiting);
    agreement->changes.next_number = agreement->options.boot; /* Not those of an earlier process. */
    agreement->level_age.is_new_cluster = agreement->options.is_new_cluster;
    if (agreement->options.target_voters == 0) {
        agreement->options.target_voters = TARGET_VOTERS;
    }
}

void agreement_members_close(struct agreement *agreement)
{
    struct link *link;

    while ((link = queue_first(&agreement->changes.waiting)) != NULL) {
        finish(agreement, CONTAINER_OF(link, struct member_change, base.message.link),
               STATUS_CLOSED);
    }
    membership_table_close(&agreement->table);
}
