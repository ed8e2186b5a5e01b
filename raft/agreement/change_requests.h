/* The changes of members that this node was asked for, until they are answered.
 *
 * Each is put to whoever leads (changes.h), again and again, until the answer is final: asking
 * twice is the same as asking once. If what was agreed upon still waits for members after a few
 * seconds, the answer says so.
 *
 * The consensus thread. */
#ifndef HOLDFAST_RAFT_CHANGE_REQUESTS_H
#define HOLDFAST_RAFT_CHANGE_REQUESTS_H

#include "base/core/queue.h"
#include "raft/agreement/changes.h"

struct change_requests_options {
    uint64_t
        first_number; /* Random, so that answers to an earlier process are not taken for ours. */
    /* Borrowed; the owner keeps them current. */
    const struct seam_view *view;
    struct roster *roster;
    const struct membership_table *table;
    struct changes *changes; /* Judges while this node leads. */
    void *data;
    /* As in agreement.h. */
    bool (*send)(void *data, uint64_t peer, const struct frame *frame);
    void (*answer)(void *data, struct node_request *request);
};

struct change_requests {
    /* Private. */
    struct change_requests_options options;
    struct queue waiting; /* struct member_change, by base.message.link. */
    uint64_t next_number;
};

void change_requests_init(struct change_requests *requests,
                          const struct change_requests_options *options);

/* Takes @change until it is answered, which may be at once. */
void change_requests_add(struct change_requests *requests, struct member_change *change);

/* A leader has judged the request @number, which may have been answered meanwhile. */
void change_requests_hear(struct change_requests *requests, uint64_t number,
                          const struct membership_judgement *judgement);

/* Ask again, and answer what has waited too long. */
void change_requests_tick(struct change_requests *requests, uint64_t now_ms);

/* Answer all with STATUS_CLOSED. */
void change_requests_close(struct change_requests *requests);

#endif
