/* Collects a report from every member (struct member_survey), and answers other members' surveys.
 *
 * A survey needs neither a leader nor a majority, and does not interpret reports. It ends when all
 * queried members have answered, or after LIMIT_SURVEY_WAIT_MS plus three round trips to the
 * farthest one. For the consensus thread only. */
#ifndef HOLDFAST_RAFT_SURVEYS_H
#define HOLDFAST_RAFT_SURVEYS_H

#include "base/core/queue.h"
#include "raft/model/frame.h"

struct surveys_options {
    uint64_t first_number; /* Random, so that answers to an earlier process are ignored. */
    void *data;
    /* Returns false if the frame was not sent. The survey then does not wait for @peer. */
    bool (*send)(void *data, uint64_t peer, const struct frame *frame);
    /* Append this node's report to @report, or nothing if it has none. */
    void (*report)(void *data, const struct survey_question *question, struct buffer *report);
    void (*answer)(void *data, struct node_request *request);
};

struct surveys {
    /* Private. */
    struct surveys_options options;
    uint64_t next_number;
    /* Pending struct member_survey, linked by base.message.link, oldest first. */
    struct queue open;
};

void surveys_init(struct surveys *surveys, const struct surveys_options *options);

/* Send the survey to the members in @status. The module owns @survey until the answer callback,
 * which may run during this call. @name is this node's name. */
void surveys_add(struct surveys *surveys, struct member_survey *survey, const char *name,
                 const struct node_status *status, uint64_t now_ms);

/* Handle a FRAME_SURVEY_ASK or FRAME_SURVEY_ANSWER from @peer. */
void surveys_frame(struct surveys *surveys, uint64_t peer, const struct frame *frame);

/* Complete the surveys that have timed out. Pass UINT64_MAX as @now_ms to complete all. */
void surveys_expire(struct surveys *surveys, uint64_t now_ms);

#endif
