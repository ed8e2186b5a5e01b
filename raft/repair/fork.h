/* Tracks conflicts with members whose committed history differs from this node's, and decides
 * whether this node is in the minority. README.md has the rules. condition.h compares the
 * histories, and keeps one struct fork for each peer. No I/O. */
#ifndef HOLDFAST_RAFT_FORK_H
#define HOLDFAST_RAFT_FORK_H

#include "raft/model/frame.h"

#define FORK_FINDING_MS 5000U /* How long a detected contradiction stays valid. */
#define FORK_STOP_MS    1000U /* Delay before this node stops, so that peers learn of the fork. */

/* The state of a conflict with one peer. Starts zeroed; a time of 0 means no such event. */
struct fork {
    uint64_t found_ms; /* When this node last found a contradiction. */
    uint64_t told_ms;  /* When the peer's latest frame arrived, if it reported a contradiction. */
    uint64_t since_ms; /* When the conflict began. */
    bool is_outvoted;  /* The peer is itself in conflict with a majority of the voters. */
    bool has_diverged; /* A conflict existed at the last fork_find() or fork_hear() call. */
};

/* Record that this node has found a contradiction. Returns true if this begins a conflict. */
bool fork_find(struct fork *fork, uint64_t now_ms);

/* Record the peer's @condition frame. Set @contradicts if the frame contradicts this node's
 * history. Returns true if this begins a conflict. */
bool fork_hear(struct fork *fork, const struct frame_condition *condition, bool contradicts,
               uint64_t now_ms);

/* True if this node has found a contradiction recently. The result is sent to the peer. */
bool fork_is_found(const struct fork *fork, uint64_t now_ms);

/* True if either node has recently found a contradiction. The two then exchange no Raft messages
 * and no state. */
bool fork_is_conflict(const struct fork *fork, uint64_t now_ms);

enum fork_verdict {
    FORK_STAYS,
    FORK_OUTVOTED, /* A majority of the voters has another history. */
    /* A majority of the voters has had another history for FORK_STOP_MS, not counting voters that
     * are outvoted themselves. This node must stop. */
    FORK_STOPS,
};

/* Decide whether this node must stop. @voters has the conflict state of the @n other voters that
 * this node has a record of. @n_voters is the total number of voters. */
enum fork_verdict fork_judge(const struct fork *const voters[], unsigned n, unsigned n_voters,
                             uint64_t now_ms);

#endif
