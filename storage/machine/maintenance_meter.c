#include "storage/machine/maintenance_meter.h"

#include "base/os/clock.h"
#include "base/os/usage.h"
#include "storage/kv/store.h"
#include "storage/schema/command.h"
#include "storage/schema/result.h"
#include "storage/schema/rows.h"

void maintenance_meter_begin(struct maintenance_meter *meter, const struct store *store,
                             struct maintenance_report *report)
{
    *report = (struct maintenance_report){.growth = 0};
    *meter = (struct maintenance_meter){
        .store = store, .report = report, .balance = store_record_balance(store)};
}

void maintenance_meter_command(struct maintenance_meter *meter, const struct command *command)
{
    if (command->n_operations == 1 && command->operations[0].kind == OPERATION_MAINTAIN) {
        meter->is_in_step = true;
        meter->step_began_ns = clock_ns();
        meter->faults_before = usage_thread_major_faults();
    }
}

static bool decode_step(struct slice bytes, struct maintained_row *row)
{
    struct operation_result first;
    struct result result;

    return result_decode(bytes, &result) == STATUS_OK && result_next(&result.operations, &first) &&
           first.row_kind == ROW_MAINTAINED && maintained_row_decode(first.row, row) == STATUS_OK;
}

void maintenance_meter_result(struct maintenance_meter *meter, struct slice result)
{
    struct maintenance_report *report = meter->report;
    int64_t growth = store_record_balance(meter->store) - meter->balance;
    struct maintained_row row;

    meter->balance += growth;
    if (meter->is_in_step && decode_step(result, &row)) {
        report->has_step = true;
        report->has_more = row.more;
        report->records = (uint32_t)row.records;
        report->cost_ns = clock_ns() - meter->step_began_ns;
        report->faults = usage_thread_major_faults() - meter->faults_before;
        if (growth > -(int64_t)report->records) {
            growth = -(int64_t)report->records;
        }
    }
    meter->is_in_step = false;
    report->growth += growth;
}
