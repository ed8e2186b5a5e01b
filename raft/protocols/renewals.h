/* Renewals of leases (timekeeper.h) on their way to the leader, and the reads that wait for them.
 *
 * A poll that is answered is good for the whole lease:
 * - The leader hears of it before the read that confirms it.
 * - If the end of the lease is in the log by then, that read waits for it. The poll sees the end,
 *   and takes the lease up again.
 *
 * The consensus thread. */
#ifndef HOLDFAST_RAFT_RENEWALS_H
#define HOLDFAST_RAFT_RENEWALS_H

#include "raft/model/frame.h"

struct renewals_options {
    void *data;
    /* These three as in agreement.h. */
    bool (*send)(void *data, uint64_t peer, const struct frame *frame);
    void (*take)(void *data, struct buffer *epochs);
    bool (*renewed)(void *data, const uint64_t *epochs, uint32_t n);
};

/* What is known of the leader, as of now. */
struct renewals_view {
    bool is_leader;
    bool reaches_leader;
    uint64_t leader_id;
    uint64_t term;
    uint64_t connection; /* To the leader: its number among all that came up. */
};

struct renewals {
    /* Private. */
    struct renewals_options options;
    struct buffer untold; /* Epochs that the leader was not told yet. */
    size_t marked_bytes;  /* The part of @untold that was already there at @marked_ms. */
    uint64_t marked_ms;
    /* Those that it was told recently, the newest first: the leader of another term has to hear of
     * them too. */
    struct buffer told[2];
    uint64_t told_since_ms;
    uint64_t told_term;
    uint64_t told_connection;
    /* Of the bundle with what was due last; and of the one that reads wait for, as it ends a lease
     * that was renewed meanwhile (0: none). */
    uint64_t due_sequence;
    uint64_t awaited_sequence;
};

void renewals_init(struct renewals *renewals, const struct renewals_options *options);

/* Tell the leader, which may be this node, what was renewed here. Returns false unless everything
 * has been sent on the current connection; no read may ask the leader then. */
bool renewals_flush(struct renewals *renewals, const struct renewals_view *view, uint64_t now_ms);

/* As the leader: these leases were renewed, on any node. */
void renewals_hear(struct renewals *renewals, const struct frame_leases *leases);

/* As the leader: the bundle @sequence has what was due, which may be the end of leases. */
void renewals_proposed_due(struct renewals *renewals, uint64_t sequence);

/* The bundle that new reads must wait for, while its outcome is open; 0: none. */
uint64_t renewals_awaited_bundle(const struct renewals *renewals);

void renewals_close(struct renewals *renewals);

#endif
