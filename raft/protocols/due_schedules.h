/* Finds the schedules (storage/tasks) that are due, and computes the next run times to store.
 * Only the leader does this, as time zone data may differ between nodes. Callable from any
 * thread. */
#ifndef HOLDFAST_RAFT_DUE_SCHEDULES_H
#define HOLDFAST_RAFT_DUE_SCHEDULES_H

#include "raft/model/status.h"
#include "storage/schema/tasks/fields.h"
#include "storage/state/view.h"

/* Put the due schedules into runs->runs, which must have room for LIMIT_SCHEDULE_RUNS. The ids
 * point into @view. @missing_zone is set to a time zone that a due schedule needs and this node
 * lacks, or to "". */
MUST_USE enum status due_schedules_find(struct view *view, uint64_t now_ms,
                                        struct runs_operation *runs,
                                        char missing_zone[MEMBER_TIME_ZONE_BYTES + 1]);

/* A schedule whose next run is planned too late by at most this much is not replanned. */
#define DUE_SCHEDULES_SLACK_MS 10000U

/* Fill runs->runs with corrected run times for schedules that were planned while the clock was
 * ahead. Each call scans one page from @position, which is empty before the first page and after
 * the last. */
MUST_USE enum status due_schedules_replan(struct view *view, uint64_t now_ms,
                                          struct buffer *position, struct runs_operation *runs);

#endif
