/* Compares this node's state with the other members'. It sends the state hashes once a second, logs
 * members that differ, and reports if this node is in the minority. comparison.h decides which
 * indexes are compared and which state is correct.
 *
 * For the consensus thread only. */
#ifndef HOLDFAST_RAFT_STATE_CHECK_H
#define HOLDFAST_RAFT_STATE_CHECK_H

#include "raft/protocols/comparison.h"
#include "raft/protocols/roster.h"

struct state_check_options {
    struct roster *roster; /* Borrowed. This module updates the peers' state_differs. */
    void *data;
    bool (*send)(void *data, uint64_t peer, const struct frame *frame); /* As in agreement.h. */
    /* Called, possibly repeatedly, if a majority of voters has a different state. The node must
     * stop. */
    void (*on_wrong)(void *data, const struct error *error);
};

struct state_check {
    /* Private. */
    struct state_check_options options;
    struct comparison comparison;
    uint64_t told_ms; /* When the hashes were last sent. */
    bool is_split;    /* No majority of the voters has the same state. */
};

void state_check_init(struct state_check *check, const struct state_check_options *options);

/* Record the state's @hash and cluster time @time_ms after this node has executed @index. */
void state_check_executed(struct state_check *check, uint64_t index, const uint64_t hash[2],
                          uint64_t time_ms);

/* Compare the state hashes that the member @peer has sent. */
void state_check_hear(struct state_check *check, uint64_t peer, const struct frame_marks *state);

/* Discard the hashes of @peer after it has reconnected, because its state may have changed. */
void state_check_forget(struct state_check *check, uint64_t peer);

void state_check_tick(struct state_check *check, uint64_t now_ms);

/* Set the warnings and compared_index in @status. */
void state_check_describe(const struct state_check *check, struct node_status *status);

#endif
