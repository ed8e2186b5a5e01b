#include "raft/protocols/due_schedules.h"

#include <stdio.h>
#include <string.h>

#include "base/core/limits.h"
#include "base/os/cron.h"
#include "storage/tasks/look.h"

struct search {
    uint64_t now_ms;
    struct runs_operation *runs;
    char *missing_zone; /* Of the last one that could not be planned; empty: none. */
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
    struct search search = {now_ms, runs, missing_zone};

    runs->n_runs = 0;
    memset(missing_zone, 0, MEMBER_TIME_ZONE_BYTES + 1);
    return look_due_schedules(view, now_ms, take, &search);
}
