/* A node tells the leader that its clients wait long for execution; see backlog.h. */
#include "raft/agreement/agreement_private.h"
#include "raft/model/member_name.h"

#define BACKLOG_LEVEL 2 /* The feature level from which on programs know FRAME_BACKLOG. */

void agreement_on_backlog(struct agreement *agreement, uint64_t member, uint64_t waited_ms)
{
    backlog_hear(&agreement->backlog, waited_ms, agreement->now_ms);
    if (backlog_needed_ms(waited_ms) == BACKLOG_LONGEST_DELAY_MS &&
        log_reminder_is_due(&agreement->backlog_reminder, true, agreement->now_ms)) {
        log_info("raft", "delaying writes so that a member can catch up member=%s delay_ms=%u",
                 MEMBER_NAME(member), BACKLOG_LONGEST_DELAY_MS);
    }
}

void agreement_watch_backlog(struct agreement *agreement)
{
    const struct roster_peer *leader = roster_find(&agreement->roster, agreement->view.leader_id);
    struct link *oldest = queue_first(&agreement->awaited);
    struct frame frame = {.type = FRAME_BACKLOG};

    if (oldest == NULL || agreement->options.is_temporary) {
        return;
    }
    frame.waited_ms =
        agreement->now_ms - CONTAINER_OF(oldest, struct committed_bundles, link)->committed_ms;
    if (backlog_needed_ms(frame.waited_ms) == 0) {
        return;
    }
    if (agreement->view.state == SEAM_LEADER) {
        agreement_on_backlog(agreement, agreement->options.self, frame.waited_ms);
    } else if (leader != NULL && leader->status.feature_level >= BACKLOG_LEVEL) {
        /* If it is lost, the next tick sends another. */
        (void)agreement->options.send(agreement->options.data, leader->id, &frame);
    }
}
