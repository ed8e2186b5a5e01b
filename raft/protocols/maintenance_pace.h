/* The size of the leader's next maintenance step, and when to propose it.
 *
 * All writes wait while a step executes, and a record costs microseconds in memory but milliseconds
 * on disk. So steps are sized by the execution time of the last one, and maintenance gets about
 * half of the apply thread's time:
 *
 * - A step should take MAINTENANCE_STEP_MS, or as long as its commit if that is longer. A slow
 *   commit therefore never shrinks the steps.
 * - The pause between two steps, which includes the commit, is as long as a step.
 * - A page fault counts as at least MAINTENANCE_FAULT_US. A cloud disk is fast until its limit is
 *   reached, and the flush must write most of these pages again.
 *
 * Maintenance must also keep up with writes. While something remains due, the growth of the number
 * of records is a *debt*. Each MAINTENANCE_DEBT_RECORDS of it lengthens the steps by their normal
 * duration, and the first ends the pauses. So the debt stays bounded whenever consecutive steps of
 * LIMIT_MAINTENANCE_RECORDS can keep up.
 *
 * The size is part of the command, so execution stays deterministic. The consensus thread. */
#ifndef HOLDFAST_RAFT_MAINTENANCE_PACE_H
#define HOLDFAST_RAFT_MAINTENANCE_PACE_H

#include "storage/machine/maintenance_meter.h"

#define MAINTENANCE_STEP_MS       8u
#define MAINTENANCE_FAULT_US      500u
#define MAINTENANCE_WAIT_MS       100u /* The longest pause, and the longest commit that counts. */
#define MAINTENANCE_MIN_RECORDS   8u   /* A step divides its budget among several queues. */
#define MAINTENANCE_FIRST_RECORDS 32u  /* While the cost of the records is unknown. */
#define MAINTENANCE_DEBT_RECORDS  20000u

struct maintenance_pace {
    uint32_t records; /* For the next step. */
    uint64_t next_ms; /* The earliest time to propose it. */
    /* Private. */
    uint64_t proposed_ms; /* Of the step under way; 0: there is none. */
    uint64_t commit_ms; /* Rises slowly, so that a stall of the disk does not lengthen the steps. */
    bool is_behind;
    int64_t debt;
};

void maintenance_pace_init(struct maintenance_pace *pace);

void maintenance_pace_proposed(struct maintenance_pace *pace, uint64_t now_ms);

/* An entry was executed. Followers call it too, so that a new leader continues at the same pace. */
void maintenance_pace_executed(struct maintenance_pace *pace,
                               const struct maintenance_report *report, uint64_t now_ms);

#endif
