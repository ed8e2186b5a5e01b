/* Checks this node's state against those of the other members: sends its hashes once a second, logs
 * who differs, and reports when this node is the one that is wrong. comparison.h decides which
 * indexes are compared and who is right.
 *
 * The consensus thread. */
#ifndef HOLDFAST_RAFT_STATE_CHECK_H
#define HOLDFAST_RAFT_STATE_CHECK_H

#include "raft/protocols/comparison.h"
#include "raft/protocols/roster.h"

struct state_check_options {
    struct roster *roster; /* Borrowed. The check keeps state_differs of its peers. */
    void *data;
    bool (*send)(void *data, uint64_t peer, const struct frame *frame); /* As in agreement.h. */
    /* A majority of the voters has another state: this node must stop. May be called again. */
    void (*on_wrong)(void *data, const struct error *error);
};

struct state_check {
    /* Private. */
    struct state_check_options options;
    struct comparison comparison;
    uint64_t told_ms; /* When the others were last told. */
    bool is_split;    /* No majority of the voters has the same state. */
};

void state_check_init(struct state_check *check, const struct state_check_options *options);

/* This node has executed @index, and its state has this hash and the cluster's time @time_ms. */
void state_check_executed(struct state_check *check, uint64_t index, const uint64_t hash[2],
                          uint64_t time_ms);

/* The member @peer has sent its hashes. */
void state_check_hear(struct state_check *check, uint64_t peer, const struct frame_marks *state);

/* @peer has connected again, and may have another state now. */
void state_check_forget(struct state_check *check, uint64_t peer);

void state_check_tick(struct state_check *check, uint64_t now_ms);

/* Fill in the warnings and the compared index. */
void state_check_describe(const struct state_check *check, struct node_status *status);

#endif
