/* Connects raft/repair to the agreement state machine: doubt about lost log entries, forked
 * histories, and postponed repairs. */
#include <stdio.h>

#include "raft/agreement/agreement_private.h"
#include "raft/repair/postponed.h"

#define TURN_PERIOD_MS 500U /* The interval between requests for permission to restart. */

/* --- Doubt and forks --- */

static void on_doubt(void *data, const char *reason)
{
    const struct agreement *agreement = data;

    agreement->options.store_doubt(agreement->options.data, reason);
}

void agreement_open_condition(struct agreement *agreement)
{
    const struct condition_options options = {
        .seam = agreement->seam,
        .view = &agreement->view,
        .roster = &agreement->roster,
        .data = agreement,
        .send = agreement_send,
        .on_doubt = on_doubt,
    };

    condition_init(&agreement->condition, &options, agreement->options.condition);
    agreement->options.condition = NULL; /* The pointer is valid only during agreement_open(). */
}

struct condition_exchange *agreement_condition(struct agreement *agreement)
{
    return &agreement->condition;
}

bool agreement_allows_ballot(void *data, const struct seam_ballot *ballot)
{
    struct agreement *agreement = data;

    return condition_allows_ballot(&agreement->condition, ballot);
}

bool agreement_allows_peer(void *data, uint64_t peer, bool contradicts)
{
    struct agreement *agreement = data;

    return condition_allows_peer(&agreement->condition, peer, contradicts, agreement->now_ms);
}

static void watch_forks(struct agreement *agreement)
{
    struct error error;

    if (condition_judge_forks(&agreement->condition, agreement->now_ms) == FORK_STOPS) {
        (void)error_set(&error, STATUS_CORRUPT, /* agreement_exit() reports the error. */
                        "a majority of the voters has committed other entries than this node");
        agreement_exit(agreement, NODE_EXIT_DIVERGED, &error);
    }
}

/* --- Postponed repairs (raft/repair/postponed.h) --- */

void agreement_postpone_damage(struct agreement *agreement, const char *cause)
{
    if (condition_postponed(&agreement->condition) != NULL) {
        return;
    }
    condition_set_postponed(&agreement->condition, cause);
    log_error("repair",
              "a snapshot for another member found damage; this node keeps voting until the "
              "cluster can do without it: %s",
              cause);
}

void agreement_on_turn(struct agreement *agreement)
{
    agreement->is_asking_for_turn = false;
    if (agreement->turn.base.status == STATUS_OK &&
        postponed_next(&agreement->roster, agreement->now_ms) != POSTPONED_WAIT) {
        agreement_exit(agreement, NODE_EXIT_DAMAGED_STATE,
                       condition_postponed(&agreement->condition));
    }
}

static void ask_for_turn(struct agreement *agreement)
{
    const struct membership_row *row = membership_find(&agreement->table, agreement->options.self);
    struct member_change *turn = &agreement->turn;

    if (row == NULL || agreement->is_asking_for_turn ||
        agreement->now_ms - turn->base.submitted_ms < TURN_PERIOD_MS) {
        return;
    }
    *turn = (struct member_change){
        .base = {.kind = NODE_REQUEST_CHANGE, .submitted_ms = agreement->now_ms},
        .kind = MEMBER_CHANGE_RESTART,
    };
    (void)snprintf(turn->name, sizeof turn->name, "%s", row->name); /* Cannot be truncated. */
    agreement->is_asking_for_turn = true;
    change_requests_add(&agreement->change_requests, turn);
}

static void watch_postponed(struct agreement *agreement)
{
    enum postponed_step step;

    if (condition_postponed(&agreement->condition) == NULL || agreement->is_closing) {
        return;
    }
    if (postponed_has_successor(&agreement->roster, agreement->now_ms)) {
        handover_try_successor(&agreement->handover, agreement->now_ms);
    }
    step = postponed_next(&agreement->roster, agreement->now_ms);
    if (step == POSTPONED_STOP) {
        agreement_exit(agreement, NODE_EXIT_DAMAGED_STATE,
                       condition_postponed(&agreement->condition));
    } else if (step == POSTPONED_ASK) {
        ask_for_turn(agreement);
    }
}

void agreement_watch_damage(struct agreement *agreement)
{
    condition_set_level(&agreement->condition, agreement_feature_level(agreement));
    doubt_tick(&agreement->condition.doubt, agreement->now_ms);
    watch_forks(agreement);
    watch_postponed(agreement);
}
