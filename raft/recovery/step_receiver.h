/* The second part of a state transfer: the node has the snapshot, and pulls what was executed
 * since from the journal of a donor. state_receiver.c decides when, and from which donor.
 *
 * One loop's thread, which waits for the apply thread. */
#ifndef HOLDFAST_RAFT_STEP_RECEIVER_H
#define HOLDFAST_RAFT_STEP_RECEIVER_H

#include "raft/recovery/donor_link.h"
#include "storage/machine/catch_up.h"

/* Are more steps missing than STEP_TREND_MS ago? Zeroed at first. */
#define STEP_TREND_MS 10000u
struct step_trend {
    bool is_growing;
    /* Private. */
    uint64_t since_ms;
    uint64_t missing_steps; /* At that time. */
};
void step_trend_note(struct step_trend *trend, uint64_t missing_steps, uint64_t now_ms);

/* Zeroed, with the first two fields set. */
struct step_receiver {
    struct donor_link *link;
    struct catch_up *catch_up;
    /* Private. */
    uint64_t asked_after;
    uint64_t bytes;
    uint64_t missing_steps;
    struct step_trend trend;
};

/* The link has connected: request the next steps. */
void step_receiver_ask(struct step_receiver *receiver);

/* Execute the donor's answer. STATUS_OK: more was requested. STATUS_END: the donor has no more.
 * STATUS_NOT_FOUND: it cannot send the next step. STATUS_CORRUPT: the answer is unusable, and
 * nothing of it was executed. Otherwise as catch_up_execute(). */
MUST_USE enum status step_receiver_take(struct step_receiver *receiver,
                                        const struct frame_steps *answer, uint64_t now_ms,
                                        struct error *error);

/* All but the rate. */
void step_receiver_progress(const struct step_receiver *receiver, struct state_progress *progress);

#endif
