#include "raft/agreement/change_requests.h"

#include <stdio.h>
#include <string.h>

#include "raft/model/member_name.h"
#include "storage/schema/feature.h"

#define ASK_PERIOD_MS  100u
#define CHANGE_WAIT_MS 5000u /* After this long, a request completes with its current progress. */
/* The cluster feature level that MEMBER_CHANGE_UPDATE needs. */
#define UPDATE_FEATURE_LEVEL 2u
/* The feature level that the leader must support for MEMBER_CHANGE_RESTART and _REPLACE. Other
 * members may be older, as all versions know the resulting commands. See also level_of(). */
#define REQUEST_FEATURE_LEVEL 2u
/* The cluster feature level that joining by invitation needs. */
#define INVITED_FEATURE_LEVEL 2u

void change_requests_init(struct change_requests *requests,
                          const struct change_requests_options *options)
{
    *requests = (struct change_requests){.options = *options, .next_number = options->first_number};
    queue_init(&requests->waiting);
}

static void finish(struct change_requests *requests, struct member_change *change,
                   enum status status)
{
    queue_remove(&change->base.message.link);
    change->base.status = status;
    requests->options.answer(requests->options.data, &change->base); /* This may free @change. */
}

static void note(struct change_requests *requests, struct member_change *change,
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
        finish(requests, change, STATUS_OK);
        return;
    case MEMBERSHIP_REFUSED:
        finish(requests, change, STATUS_PERMISSION);
        return;
    case MEMBERSHIP_UNDER_WAY:
        change->was_agreed = true;
        /* Fail a RESTART now instead of resending it: the leader could grant a resent request
         * after the requester has stopped waiting. */
        if (change->kind == MEMBER_CHANGE_RESTART) {
            finish(requests, change, STATUS_TIMEOUT);
        }
        return;
    case MEMBERSHIP_MAY:
        return;
    }
}

void change_requests_hear(struct change_requests *requests, uint64_t number,
                          const struct membership_judgement *judgement)
{
    for (struct link *link = queue_first(&requests->waiting); link != NULL;
         link = queue_next(&requests->waiting, link)) {
        struct member_change *change = CONTAINER_OF(link, struct member_change, base.message.link);

        if (change->number == number) {
            note(requests, change, judgement);
            return;
        }
    }
}

/* True if the remote leader supports @change; an older version would close the connection. If it
 * does not, @change is refused here. If its level is not known yet, @change stays queued. */
static bool knows_request(struct change_requests *requests, struct member_change *change)
{
    const struct roster_peer *leader =
        roster_find(requests->options.roster, requests->options.view->leader_id);

    if (leader == NULL || !leader->was_heard) {
        return false;
    }
    if (leader->status.feature_level >= REQUEST_FEATURE_LEVEL) {
        return true;
    }
    change->reason = MEMBER_REASON_VERSION;
    (void)snprintf(change->text, sizeof change->text,
                   "the leader %s only supports feature level %u, but this operation requires "
                   "level %u: upgrade it, or start it without --feature-level",
                   MEMBER_NAME(leader->id), leader->status.feature_level,
                   REQUEST_FEATURE_LEVEL); /* Cannot be truncated. */
    finish(requests, change, STATUS_PERMISSION);
    return false;
}

static void ask(struct change_requests *requests, struct member_change *change, uint64_t now_ms)
{
    struct membership_judgement judgement;
    bool is_invited = change->invitation[0] != '\0';
    struct frame frame = {.type = is_invited ? FRAME_CHANGE_ASK_INVITED : FRAME_CHANGE_ASK};

    change->asked_ms = now_ms;
    if (change->from == 0) {
        change->from = requests->options.view->leader_id;
    }
    if (requests->options.view->state == SEAM_LEADER) {
        if (changes_handle(requests->options.changes, requests->options.roster->self, change,
                           &judgement, now_ms)) {
            note(requests, change, &judgement);
        }
        return;
    }
    if (change->kind >= MEMBER_CHANGE_RESTART && !knows_request(requests, change)) {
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
    if (is_invited && membership_feature_level(requests->options.table) < INVITED_FEATURE_LEVEL) {
        return; /* Do not send it yet: the leader may not support invitations. */
    }
    if (requests->options.send(requests->options.data, requests->options.view->leader_id, &frame)) {
        change->was_asked = true;
    }
}

static unsigned level_of(enum member_change_kind kind)
{
    if (kind == MEMBER_CHANGE_ACCEPT_TIME) {
        return FEATURE_LEVEL_TIME;
    }
    return kind == MEMBER_CHANGE_UPDATE ? UPDATE_FEATURE_LEVEL : 0;
}

void change_requests_add(struct change_requests *requests, struct member_change *change)
{
    const struct membership_row *row;

    change->number = requests->next_number++;
    queue_push(&requests->waiting, &change->base.message.link);
    /* Resolve the name to an id now, so that a resent removal still identifies the member after
     * it has left the member table. */
    row = membership_find_name(requests->options.table, change->name);
    if (row != NULL && !membership_is_addition(change->kind)) {
        change->id = row->id;
    }
    /* Refuse a change that needs a higher feature level, as the leader may not support it. */
    if (membership_feature_level(requests->options.table) < level_of(change->kind)) {
        change->reason = MEMBER_REASON_VERSION;
        (void)snprintf(change->text, sizeof change->text,
                       "the cluster uses feature level %u, but this operation requires level %u: "
                       "upgrade all members first",
                       membership_feature_level(requests->options.table),
                       level_of(change->kind)); /* Cannot be truncated. */
        finish(requests, change, STATUS_PERMISSION);
    } else if (change->wanted == MEMBER_TEMPORARY &&
               membership_feature_level(requests->options.table) < FEATURE_LEVEL_TEMPORARY) {
        /* BUSY makes the joining node retry, because the level may be about to rise. */
        change->reason = MEMBER_REASON_BUSY;
        (void)snprintf(change->text, sizeof change->text,
                       "the cluster uses feature level %u, but temporary members require level %d: "
                       "upgrade all members, and start them without --feature-level",
                       membership_feature_level(requests->options.table),
                       FEATURE_LEVEL_TEMPORARY); /* Cannot be truncated. */
        finish(requests, change, STATUS_PERMISSION);
    }
}

static void serve(struct change_requests *requests, struct member_change *change, uint64_t now_ms)
{
    uint64_t waited_ms = now_ms - change->base.submitted_ms;

    if (waited_ms >= CHANGE_WAIT_MS) {
        finish(requests, change,
               change->was_agreed  ? STATUS_TIMEOUT
               : change->was_asked ? STATUS_UNCERTAIN
                                   : STATUS_NO_LEADER);
        return;
    }
    if (!roster_reaches_leader(requests->options.roster, requests->options.view)) {
        if (!change->was_asked && waited_ms >= LIMIT_NO_LEADER_WAIT_MS) {
            finish(requests, change, STATUS_NO_LEADER);
        }
        return;
    }
    if (change->asked_ms == 0 || now_ms - change->asked_ms >= ASK_PERIOD_MS) {
        ask(requests, change, now_ms);
    }
}

void change_requests_tick(struct change_requests *requests, uint64_t now_ms)
{
    struct link *next;

    for (struct link *link = queue_first(&requests->waiting); link != NULL; link = next) {
        next = queue_next(&requests->waiting, link);
        serve(requests, CONTAINER_OF(link, struct member_change, base.message.link), now_ms);
    }
}

void change_requests_close(struct change_requests *requests)
{
    struct link *link;

    while ((link = queue_first(&requests->waiting)) != NULL) {
        finish(requests, CONTAINER_OF(link, struct member_change, base.message.link),
               STATUS_CLOSED);
    }
}
