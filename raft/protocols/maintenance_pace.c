#include "raft/protocols/maintenance_pace.h"

#include "base/core/limits.h"

#define MS_NS 1000000u

static uint64_t clamp(uint64_t value, uint64_t low, uint64_t high)
{
    if (value < low) {
        return low;
    }
    return value < high ? value : high;
}

static uint64_t excess(uint64_t value, uint64_t over)
{
    return value > over ? value - over : 0;
}

void maintenance_pace_init(struct maintenance_pace *pace)
{
    *pace = (struct maintenance_pace){.records = MAINTENANCE_FIRST_RECORDS};
}

void maintenance_pace_proposed(struct maintenance_pace *pace, uint64_t now_ms)
{
    pace->proposed_ms = now_ms;
}

static uint64_t charged_ns(const struct maintenance_report *step)
{
    uint64_t disk_ns = step->faults * MAINTENANCE_FAULT_US * 1000;

    return disk_ns > step->cost_ns ? disk_ns : step->cost_ns;
}

/* Return how many records the next step can process in @target_ms. The size at most doubles, as
 * a small step's cost predicts a much larger step's poorly. */
static uint32_t next_size(const struct maintenance_report *step, uint64_t target_ms)
{
    uint64_t most =
        clamp(2ull * step->records, MAINTENANCE_FIRST_RECORDS, LIMIT_MAINTENANCE_RECORDS);
    uint64_t record_ns = step->records == 0 ? 0 : charged_ns(step) / step->records;

    return (uint32_t)clamp(target_ms * MS_NS / (record_ns + 1), MAINTENANCE_MIN_RECORDS, most);
}

static void plan_next(struct maintenance_pace *pace, const struct maintenance_report *step,
                      uint64_t now_ms)
{
    uint64_t took_ms = step->cost_ns / MS_NS;
    uint64_t commit_ms = pace->proposed_ms == 0 ? 0 : excess(now_ms, pace->proposed_ms + took_ms);
    uint64_t urgency = (uint64_t)pace->debt / MAINTENANCE_DEBT_RECORDS;
    uint64_t pause_ms = excess(2 * (charged_ns(step) / MS_NS), took_ms + commit_ms);

    pace->commit_ms = clamp(commit_ms, 0, pace->commit_ms + 1);
    pace->records = next_size(
        step, clamp(pace->commit_ms, MAINTENANCE_STEP_MS, MAINTENANCE_WAIT_MS) * (1 + urgency));
    pace->next_ms = now_ms + (urgency > 0 ? 0 : clamp(pause_ms, 0, MAINTENANCE_WAIT_MS));
    pace->proposed_ms = 0;
}

void maintenance_pace_executed(struct maintenance_pace *pace,
                               const struct maintenance_report *report, uint64_t now_ms)
{
    if (report->has_step) {
        pace->is_behind = report->has_more;
    }
    pace->debt += report->growth;
    if (!pace->is_behind || pace->debt < 0) {
        pace->debt = 0;
    }
    if (report->has_step) {
        plan_next(pace, report, now_ms);
    }
}
