/* Between changes of members (changes.h, change_requests.h) and the rest: their frames, the table,
 * and this node's own removal. */
#include <string.h>

#include "base/core/check.h"
#include "raft/agreement/agreement_private.h"

#define DEPARTURE_PERIOD_MS 50u

/* --- What the changes need --- */

static uint64_t on_propose(void *data, const struct command *command)
{
    return agreement_propose_own(data, command);
}

static void on_dial(void *data, const char *peer_address, const char *invitation)
{
    const struct agreement *agreement = data;

    agreement->options.dial(agreement->options.data, peer_address, invitation);
}

static void tell(void *data, uint64_t asker, uint64_t number,
                 const struct membership_judgement *judgement)
{
    struct agreement *agreement = data;
    struct frame frame = {.type = FRAME_CHANGE_ANSWER};

    if (asker == agreement->options.self) {
        change_requests_hear(&agreement->change_requests, number, judgement);
        return;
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

static void on_answer(void *data, struct node_request *request)
{
    struct agreement *agreement = data;

    if (request == &agreement->turn.base) {
        agreement_on_turn(agreement);
    } else {
        agreement_answer(agreement, request);
    }
}

void agreement_open_members(struct agreement *agreement)
{
    const struct changes_options changes = {
        .cluster_id = agreement->cluster_id,
        .version = agreement->options.version,
        .feature_level = agreement->options.feature_level,
        .target_voters = agreement->options.target_voters,
        .replace_dead_ms = agreement->options.replace_dead_ms,
        .replace_lost_ms = agreement->options.replace_lost_ms,
        .remove_temporary_ms = agreement->options.remove_temporary_ms,
        .feature_delay_ms = agreement->options.feature_delay_ms,
        .saved_level = agreement->options.saved_level,
        .is_new_cluster = agreement->options.is_new_cluster,
        .seam = agreement->seam,
        .view = &agreement->view,
        .roster = &agreement->roster,
        .table = &agreement->table,
        .batch = &agreement->batch,
        .handover = &agreement->handover,
        .data = agreement,
        .propose = on_propose,
        .dial = on_dial,
        .tell = tell,
        .accept_time = agreement_accept_time,
    };
    const struct change_requests_options requests = {
        .first_number = agreement->options.boot,
        .view = &agreement->view,
        .roster = &agreement->roster,
        .table = &agreement->table,
        .changes = &agreement->changes,
        .data = agreement,
        .send = agreement_send,
        .answer = on_answer,
    };

    changes_init(&agreement->changes, &changes);
    change_requests_init(&agreement->change_requests, &requests);
}

/* --- Events --- */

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
    if (changes_handle(&agreement->changes, peer, &change, &judgement, agreement->now_ms)) {
        tell(agreement, peer, ask->number, &judgement);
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
    change_requests_hear(&agreement->change_requests, answer->number, &judgement);
}

bool agreement_met(struct agreement *agreement, const struct frame_hello *hello, bool has_authority,
                   uint64_t random, struct frame *offer, uint64_t now_ms)
{
    agreement->now_ms = now_ms;
    agreement_observe(agreement);
    return changes_met(&agreement->changes, hello, has_authority, random, offer, agreement->wall_ms,
                       now_ms);
}

void agreement_joined(struct agreement *agreement, enum member_reason why, const char *text,
                      uint64_t now_ms)
{
    agreement->now_ms = now_ms;
    agreement_observe(agreement);
    changes_joined(&agreement->changes, why, text, now_ms);
}

void agreement_set_table(struct agreement *agreement, const struct membership_table *table,
                         uint64_t now_ms)
{
    agreement->now_ms = now_ms;
    if (table->applied_index >= agreement->table.applied_index) {
        membership_table_copy(table, &agreement->table);
    }
}

/* A temporary member that leaves may still be joining, and then knows neither the members nor the
 * leader. So it does not use change_requests.h, but asks every node that it is connected to. */
static void watch_departure(struct agreement *agreement)
{
    struct frame frame = {.type = FRAME_CHANGE_ASK};

    if (!agreement->options.is_temporary || !agreement->is_closing || agreement->has_departed ||
        agreement->now_ms - agreement->departing_ms < DEPARTURE_PERIOD_MS) {
        return;
    }
    agreement->departing_ms = agreement->now_ms;
    frame.change_ask = (struct frame_change_ask){
        .kind = MEMBER_CHANGE_REMOVE, .id = agreement->options.self, .wanted = MEMBER_TEMPORARY};
    for (unsigned i = 0; i < ROSTER_LINKS; i++) {
        if (agreement->roster.links[i].is_up) {
            /* A lost request is followed by another. */
            (void)agreement_send(agreement, agreement->roster.links[i].id, &frame);
        }
    }
}

static void on_departure_request(struct agreement *agreement, uint64_t peer)
{
    struct frame frame = {.type = FRAME_CHANGE_ANSWER};

    agreement_observe(agreement);
    if (changes_depart(&agreement->changes, peer, agreement->now_ms)) {
        frame.change_answer = (struct frame_change_answer){.verdict = MEMBERSHIP_DONE, .id = peer};
        (void)agreement_send(agreement, peer, &frame); /* If it is lost, it is asked for again. */
    }
}

bool agreement_on_departure(struct agreement *agreement, uint64_t peer, const struct frame *frame)
{
    if (frame->type == FRAME_CHANGE_ASK && frame->change_ask.kind == MEMBER_CHANGE_REMOVE &&
        frame->change_ask.wanted == MEMBER_TEMPORARY && frame->change_ask.id == peer) {
        on_departure_request(agreement, peer);
        return true;
    }
    if (frame->type == FRAME_CHANGE_ANSWER && agreement->departing_ms != 0 &&
        frame->change_answer.number == 0 && frame->change_answer.id == agreement->options.self) {
        agreement->has_departed = true;
        return true;
    }
    return false;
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

void agreement_watch_members(struct agreement *agreement)
{
    changes_tick(&agreement->changes, agreement->now_ms);
    watch_removal(agreement);
    watch_departure(agreement);
    change_requests_tick(&agreement->change_requests, agreement->now_ms);
}
