#include "raft/protocols/due_schedules.h"

#include <stdio.h>
#include <string.h>

#include "base/core/limits.h"
#include "base/os/cron.h"
#include "storage/tasks/task_view.h"

#define REPLAN_PAGE 1000U
/* Outside UTC, a run that seems planned too late by up to this much is not replanned. The leader
 * that planned it may have had different time zone data, and replanning could repeat a run. */
#define ZONE_SLACK_MS (UINT64_C(3) * 3600 * 1000)

struct search {
    uint64_t now_ms;
    struct runs_operation *runs;
    char *missing_zone; /* The time zone of the last schedule that could not be planned, or "". */
    unsigned n_seen;
};

static enum status plan(const struct schedule_row *row, uint64_t now_ms, struct schedule_run *run)
{
    struct cron cron;
    enum status status = cron_parse(row->cron, row->id, &cron, NULL);

    if (status != STATUS_OK) {
        return status;
    }
    status = row->next_at_ms == 0 ? cron_next(&cron, row->time_zone, now_ms, &run->next_ms)
                                  : cron_catch_up(&cron, row->time_zone, row->next_at_ms, now_ms,
                                                  &run->run_ms, &run->next_ms);
    if (status == STATUS_END || run->next_ms > LIMIT_TIME_MS) {
        run->next_ms = LIMIT_TIME_MS;
        return STATUS_OK;
    }
    return status;
}

static bool take(void *data, uint64_t namespace_id, const struct schedule_row *row)
{
    struct search *search = data;
    struct runs_operation *runs = search->runs;
    struct schedule_run run = {
        .namespace_id = namespace_id, .id = row->id, .was_ms = row->next_at_ms};
    enum status status = plan(row, search->now_ms, &run);

    if (status == STATUS_OK) {
        runs->runs[runs->n_runs++] = run;
    } else {
        (void)snprintf(search->missing_zone, MEMBER_TIME_ZONE_BYTES + 1, "%.*s",
                       (int)row->time_zone.size, (const char *)row->time_zone.data);
    }
    return runs->n_runs < LIMIT_SCHEDULE_RUNS;
}

enum status due_schedules_find(struct view *view, uint64_t now_ms, struct runs_operation *runs,
                               char missing_zone[MEMBER_TIME_ZONE_BYTES + 1])
{
    struct search search = {.now_ms = now_ms, .runs = runs, .missing_zone = missing_zone};

    runs->n_runs = 0;
    memset(missing_zone, 0, MEMBER_TIME_ZONE_BYTES + 1);
    return view_due_schedules(view, now_ms, take, &search);
}

/* True if the schedule's next run is planned too late; *@next_ms is then the correct time. False
 * if its time zone is missing, which the leader reports when the schedule is due. */
static bool find_earlier_plan(const struct schedule_row *row, uint64_t now_ms, uint64_t *next_ms)
{
    const bool is_exact = row->last_at_ms > now_ms + DUE_SCHEDULES_SLACK_MS ||
                          slice_equals_string(row->time_zone, "UTC");
    const uint64_t latest_ms = now_ms + (is_exact ? DUE_SCHEDULES_SLACK_MS : ZONE_SLACK_MS);
    struct cron cron;

    if (row->next_at_ms <= latest_ms || cron_parse(row->cron, row->id, &cron, NULL) != STATUS_OK ||
        cron_next(&cron, row->time_zone, latest_ms, next_ms) != STATUS_OK ||
        row->next_at_ms <= *next_ms ||
        cron_next(&cron, row->time_zone, now_ms, next_ms) != STATUS_OK) {
        return false;
    }
    if (*next_ms == row->last_at_ms &&
        cron_next(&cron, row->time_zone, row->last_at_ms, next_ms) != STATUS_OK) {
        return false;
    }
    return *next_ms < row->next_at_ms;
}

static bool take_late(void *data, uint64_t namespace_id, const struct schedule_row *row)
{
    struct search *search = data;
    struct runs_operation *runs = search->runs;
    struct schedule_run run = {
        .namespace_id = namespace_id, .id = row->id, .was_ms = row->next_at_ms};

    if (runs->n_runs == LIMIT_SCHEDULE_RUNS || search->n_seen++ == REPLAN_PAGE) {
        return false;
    }
    if (find_earlier_plan(row, search->now_ms, &run.next_ms)) {
        runs->runs[runs->n_runs++] = run;
    }
    return true;
}

enum status due_schedules_replan(struct view *view, uint64_t now_ms, struct buffer *position,
                                 struct runs_operation *runs)
{
    struct search search = {.now_ms = now_ms, .runs = runs};

    runs->n_runs = 0;
    return view_planned_schedules(view, position, take_late, &search);
}
