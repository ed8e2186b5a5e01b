/* Chooses the size and time of the leader's next maintenance step, which is a command that expires
 * or purges a limited number of records.
 *
 * All writes wait while a step executes, and a record costs microseconds in memory but milliseconds
 * on disk. So steps are sized by the execution time of the last one, and maintenance gets about
 * half of the apply thread's time:
 *
 * - A step should execute for MAINTENANCE_STEP_MS, or for as long as its commit takes if that is
 *   longer. So a slow commit makes the steps larger, never smaller.
 * - The pause between two steps, which includes the commit, is as long as a step.
 * - A page fault counts as at least MAINTENANCE_FAULT_US, even if it was faster. A cloud disk is
 *   fast only until it is throttled, and the flush must write most of these pages again.
 *
 * Maintenance must also keep up with writes. While work remains due, growth in the number of
 * records accumulates as *debt*. Each MAINTENANCE_DEBT_RECORDS of debt lengthens the steps by their
 * normal duration, and from that much debt on there are no pauses. So the debt stays bounded
 * whenever consecutive steps of LIMIT_MAINTENANCE_RECORDS can keep up.
 *
 * The size is part of the command, so execution stays deterministic. For the consensus thread
 * only. */
#ifndef HOLDFAST_RAFT_MAINTENANCE_PACE_H
#define HOLDFAST_RAFT_MAINTENANCE_PACE_H

#include "storage/machine/maintenance_meter.h"

#define MAINTENANCE_STEP_MS  8u
#define MAINTENANCE_FAULT_US 500u
#define MAINTENANCE_WAIT_MS  100u /* Caps the pause, and the commit time used for sizing. */
/* The smallest step size. It is more than 1 because a step divides it among several queues. */
#define MAINTENANCE_MIN_RECORDS   8u
#define MAINTENANCE_FIRST_RECORDS 32u /* The step size while the cost per record is unknown. */
#define MAINTENANCE_DEBT_RECORDS  20000u

struct maintenance_pace {
    uint32_t records; /* The record budget of the next step. */
    uint64_t next_ms; /* The earliest time to propose the next step. */
    /* Private. */
    uint64_t proposed_ms; /* When the pending step was proposed; 0 if there is none. */
    /* The commit latency. It rises slowly, so that a disk stall does not lengthen the steps. */
    uint64_t commit_ms;
    bool is_behind;
    int64_t debt;
};

void maintenance_pace_init(struct maintenance_pace *pace);

void maintenance_pace_proposed(struct maintenance_pace *pace, uint64_t now_ms);

/* Call for each executed entry, on followers too, so that a new leader keeps the same pace. */
void maintenance_pace_executed(struct maintenance_pace *pace,
                               const struct maintenance_report *report, uint64_t now_ms);

#endif
