/* Tracks the membership change requests that this node has received, until they are answered.
 *
 * Each request is sent repeatedly to the current leader (changes.h) until the answer is final;
 * requests are idempotent. If an accepted change is still waiting for members after a few seconds,
 * the request completes with STATUS_TIMEOUT. A RESTART that would have to wait times out at once.
 *
 * For the consensus thread only. */
#ifndef HOLDFAST_RAFT_CHANGE_REQUESTS_H
#define HOLDFAST_RAFT_CHANGE_REQUESTS_H

#include "base/core/queue.h"
#include "raft/agreement/changes.h"

struct change_requests_options {
    uint64_t first_number; /* Random, so that answers to an earlier process match no request. */
    /* Borrowed. The owner keeps the data up to date. */
    const struct seam_view *view;
    struct roster *roster;
    const struct membership_table *table;
    struct changes *changes; /* Handles the requests while this node is the leader. */
    void *data;
    /* These callbacks are the same as in struct agreement_options. */
    bool (*send)(void *data, uint64_t peer, const struct frame *frame);
    void (*answer)(void *data, struct node_request *request);
};

struct change_requests {
    /* Private. */
    struct change_requests_options options;
    struct queue waiting; /* Pending struct member_change, linked by base.message.link. */
    uint64_t next_number;
};

void change_requests_init(struct change_requests *requests,
                          const struct change_requests_options *options);

/* Queue @change. The module owns it until the answer callback, which may run during this call. */
void change_requests_add(struct change_requests *requests, struct member_change *change);

/* Handle a leader's verdict on request @number. Ignored if that request has already completed. */
void change_requests_hear(struct change_requests *requests, uint64_t number,
                          const struct membership_judgement *judgement);

/* Resend the pending requests, and complete those that have timed out. */
void change_requests_tick(struct change_requests *requests, uint64_t now_ms);

/* Complete all pending requests with STATUS_CLOSED. */
void change_requests_close(struct change_requests *requests);

#endif
