/* Forwards lease renewals (timekeeper.h) to the leader, and orders reads after them.
 *
 * An instance renews its lease by polling. A successful poll guarantees the full lease time:
 * - The leader receives the renewal before the linearizable read that confirms the poll.
 * - If the lease's expiry was already proposed, that read waits for it. The poll then sees the
 *   expiry, and reacquires the lease.
 *
 * For the consensus thread only. */
#ifndef HOLDFAST_RAFT_RENEWALS_H
#define HOLDFAST_RAFT_RENEWALS_H

#include "raft/model/frame.h"

struct renewals_options {
    void *data;
    /* The same as send, take_renewals and renewed_leases in struct agreement_options. */
    bool (*send)(void *data, uint64_t peer, const struct frame *frame);
    void (*take)(void *data, struct buffer *epochs);
    bool (*renewed)(void *data, const uint64_t *epochs, uint32_t n);
};

/* The current leader, as the caller sees it. */
struct renewals_view {
    bool is_leader;
    bool reaches_leader;
    uint64_t leader_id;
    uint64_t term;
    uint64_t connection; /* The serial number of the connection to the leader. */
};

struct renewals {
    /* Private. */
    struct renewals_options options;
    struct buffer untold; /* The epochs of renewals not yet sent to the leader. */
    size_t marked_bytes;  /* The first bytes of @untold, to be dropped once @marked_ms is old. */
    uint64_t marked_ms;
    /* Recently sent renewals in two generations, the newer first. They are resent after a change
     * of term or connection. */
    struct buffer told[2];
    uint64_t told_since_ms;
    uint64_t told_term;
    uint64_t told_connection;
    /* @due_sequence is the last bundle with a timekeeper command. @awaited_sequence is the
     * bundle that reads must wait for, because it may end a lease that has since been renewed; 0 if
     * there is none. */
    uint64_t due_sequence;
    uint64_t awaited_sequence;
};

void renewals_init(struct renewals *renewals, const struct renewals_options *options);

/* Send this node's renewals to the leader, which may be this node. Returns false unless all were
 * sent on the current connection. In that case, no read index request may be sent to the leader. */
bool renewals_flush(struct renewals *renewals, const struct renewals_view *view, uint64_t now_ms);

/* On the leader: apply renewals from any node. */
void renewals_hear(struct renewals *renewals, const struct frame_leases *leases);

/* On the leader: record that bundle @sequence has a timekeeper command, which may end leases. */
void renewals_proposed_due(struct renewals *renewals, uint64_t sequence);

/* Return the bundle that new reads must wait for while it is pending, or 0 if there is none. */
uint64_t renewals_awaited_bundle(const struct renewals *renewals);

void renewals_close(struct renewals *renewals);

#endif
