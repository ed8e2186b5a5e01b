/* The second part of a state transfer: the node has a snapshot, and pulls the later log entries
 * ("steps") from a donor's journal. state_receiver.c decides when, and from which donor.
 *
 * Runs on one event loop's thread, and blocks while the apply thread executes the entries. */
#ifndef HOLDFAST_RAFT_STEP_RECEIVER_H
#define HOLDFAST_RAFT_STEP_RECEIVER_H

#include "raft/recovery/donor_link.h"
#include "storage/machine/catch_up.h"

/* struct step_trend tracks whether the receiver is falling behind, by comparing the number of
 * missing entries at this interval. The struct starts zeroed. */
#define STEP_TREND_MS 10000u
struct step_trend {
    bool is_growing;
    /* Private. */
    uint64_t since_ms;
    uint64_t missing_steps; /* The number of missing entries at since_ms. */
};
void step_trend_note(struct step_trend *trend, uint64_t missing_steps, uint64_t now_ms);

/* Initialize with zeros, and set link and catch_up. */
struct step_receiver {
    struct donor_link *link;
    struct catch_up *catch_up;
    /* Private. */
    uint64_t asked_after;
    uint64_t bytes;
    uint64_t missing_steps;
    struct step_trend trend;
};

/* Request the next log entries. Call when the link has connected. */
void step_receiver_ask(struct step_receiver *receiver);

/* Execute the entries in the donor's @answer. Returns STATUS_OK if more were requested, STATUS_END
 * if the donor has no more, STATUS_NOT_FOUND if it cannot send the next entry, and STATUS_CORRUPT
 * if the answer is invalid and nothing was executed. Otherwise fails like catch_up_execute(). */
MUST_USE enum status step_receiver_take(struct step_receiver *receiver,
                                        const struct frame_steps *answer, uint64_t now_ms,
                                        struct error *error);

/* Fill in @progress, except for the transfer rate. */
void step_receiver_progress(const struct step_receiver *receiver, struct state_progress *progress);

#endif
