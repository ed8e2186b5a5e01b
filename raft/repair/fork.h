/* Finds members that have committed another history than this node, and decides whether this node
 * is in the minority. README.md has the rules. condition.h exchanges the frames, and keeps one
 * struct fork for each peer. Pure, except for the log. */
#ifndef HOLDFAST_RAFT_FORK_H
#define HOLDFAST_RAFT_FORK_H

#include "raft/model/frame.h"

#define FORK_FINDING_MS 5000U /* A contradiction counts for this long. */
#define FORK_STOP_MS    1000U /* The peers learn of it before this node stops. */

/* Zeroed at first. Times are 0 if it has not happened. */
struct fork {
    uint64_t found_ms; /* When this node last found a contradiction, ... */
    uint64_t told_ms;  /* ... and when the peer last said that it has. */
    uint64_t since_ms; /* When the conflict began. */
    bool is_outvoted;  /* The peer is in conflict with a majority of the voters itself. */
    bool has_diverged; /* The conflict lasts, or the peer has been silent since. */
};

/* This node has found a contradiction. True if a conflict begins with it. */
bool fork_find(struct fork *fork, uint64_t now_ms);

/* The peer has sent @condition, which may contradict this node's history. True if a conflict begins
 * with it. */
bool fork_hear(struct fork *fork, const struct frame_condition *condition, bool contradicts,
               uint64_t now_ms);

/* What the peer is told. */
bool fork_is_found(const struct fork *fork, uint64_t now_ms);

/* While this holds, no Raft message or state passes between the two. */
bool fork_is_conflict(const struct fork *fork, uint64_t now_ms);

enum fork_verdict {
    FORK_STAYS,
    FORK_OUTVOTED, /* A majority of the voters has another history, ... */
    FORK_STOPS,    /* ... has had it for long enough, and is not outvoted itself. */
};

/* @voters has the @n other voters that are known, of @n_voters in all. */
enum fork_verdict fork_judge(const struct fork *const voters[], unsigned n, unsigned n_voters,
                             uint64_t now_ms);

#endif
