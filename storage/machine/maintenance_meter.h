/* Measures what an entry contributes to maintenance, for the leader's pacing
 * (raft/protocols/maintenance_pace.h). It only observes execution. The apply thread. */
#ifndef HOLDFAST_STORAGE_MAINTENANCE_METER_H
#define HOLDFAST_STORAGE_MAINTENANCE_METER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/slice.h"

struct command;
struct store;

struct maintenance_report {
    /* Records that the entry added, less those that it removed. A step is credited with at least
     * the budget that it used, because an erasure can advance without removing anything. */
    int64_t growth;
    bool has_step;    /* The following fields describe it. */
    bool has_more;    /* Something is still due. */
    uint32_t records; /* The part of its budget that it used. */
    uint64_t cost_ns; /* Its execution, without the other commands of the entry. */
    uint64_t faults;  /* Its waits for the disk. */
};

struct maintenance_meter {
    /* Private. */
    const struct store *store;
    struct maintenance_report *report;
    int64_t balance; /* store_record_balance() after the last command. */
    bool is_in_step;
    uint64_t step_began_ns;
    uint64_t faults_before;
};

/* An entry is about to be executed. The next calls fill @report, which is borrowed. */
void maintenance_meter_begin(struct maintenance_meter *meter, const struct store *store,
                             struct maintenance_report *report);

/* Before and after each command of the entry. */
void maintenance_meter_command(struct maintenance_meter *meter, const struct command *command);
void maintenance_meter_result(struct maintenance_meter *meter, struct slice result);

#endif
