/* Measures how much maintenance work a log entry creates and performs, so that the leader can pace
 * maintenance (raft/protocols/maintenance_pace.h). Does not affect execution. Apply thread only. */
#ifndef HOLDFAST_STORAGE_MAINTENANCE_METER_H
#define HOLDFAST_STORAGE_MAINTENANCE_METER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/slice.h"

struct command;
struct store;

struct maintenance_report {
    /* Records added by the entry, minus those removed. A MAINTAIN operation counts as removing
     * at least @records, because an erasure can make progress without removing anything. */
    int64_t growth;
    bool has_step;    /* The entry had a MAINTAIN operation, described by the fields below. */
    bool has_more;    /* More maintenance is still due. */
    uint32_t records; /* How much of its max_records the operation used. */
    uint64_t cost_ns; /* Execution time of that operation alone. */
    uint64_t faults;  /* Major page faults during that operation. */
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

/* Call before executing an entry. @report is borrowed; maintenance_meter_result() fills it in. */
void maintenance_meter_begin(struct maintenance_meter *meter, const struct store *store,
                             struct maintenance_report *report);

/* Call these before and after each command of the entry, respectively. */
void maintenance_meter_command(struct maintenance_meter *meter, const struct command *command);
void maintenance_meter_result(struct maintenance_meter *meter, struct slice result);

#endif
