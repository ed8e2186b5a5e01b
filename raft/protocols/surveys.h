/* Collects a report from every member (struct member_survey), and answers the questions of the
 * others.
 *
 * It needs neither a leader nor a majority, and does not interpret reports. A survey ends when all
 * members that were asked have answered, or after LIMIT_SURVEY_WAIT_MS plus three round trips to
 * the farthest. The consensus thread. */
#ifndef HOLDFAST_RAFT_SURVEYS_H
#define HOLDFAST_RAFT_SURVEYS_H

#include "base/core/queue.h"
#include "raft/model/frame.h"

struct surveys_options {
    uint64_t first_number; /* Random, so that answers to an earlier process are ignored. */
    void *data;
    /* False: the frame was not sent, and no answer will come. */
    bool (*send)(void *data, uint64_t peer, const struct frame *frame);
    /* Append this node's report; nothing if it has none. */
    void (*report)(void *data, const struct survey_question *question, struct buffer *report);
    void (*answer)(void *data, struct node_request *request);
};

struct surveys {
    /* Private. */
    struct surveys_options options;
    uint64_t next_number;
    struct queue open; /* struct member_survey, by base.message.link; the oldest first. */
};

void surveys_init(struct surveys *surveys, const struct surveys_options *options);

/* Ask the members of @status. Takes @survey until it is answered, which may be during this call.
 * @name is this node's. */
void surveys_add(struct surveys *surveys, struct member_survey *survey, const char *name,
                 const struct node_status *status, uint64_t now_ms);

/* FRAME_SURVEY_ASK or FRAME_SURVEY_ANSWER came from @peer. */
void surveys_frame(struct surveys *surveys, uint64_t peer, const struct frame *frame);

/* Answer those whose time is over; all with UINT64_MAX. */
void surveys_expire(struct surveys *surveys, uint64_t now_ms);

#endif
