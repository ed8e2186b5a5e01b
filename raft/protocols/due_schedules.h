/* Which schedules (storage/tasks) are due, and when each comes next: found out by the leader alone,
 * as time zones may differ from node to node. Any thread. */
#ifndef HOLDFAST_RAFT_DUE_SCHEDULES_H
#define HOLDFAST_RAFT_DUE_SCHEDULES_H

#include "raft/model/status.h"
#include "storage/schema/tasks/fields.h"
#include "storage/state/view.h"

/* Fill runs->runs, which has room for LIMIT_SCHEDULE_RUNS. The ids borrow from the view.
 * @missing_zone gets a time zone that this node lacks and a due schedule needs, or "". */
MUST_USE enum status due_schedules_find(struct view *view, uint64_t now_ms,
                                        struct runs_operation *runs,
                                        char missing_zone[MEMBER_TIME_ZONE_BYTES + 1]);

/* A schedule may be planned so much too late without being planned again. */
#define DUE_SCHEDULES_SLACK_MS 10000U

/* Fill runs->runs likewise with new plans for schedules that a clock in the future has planned.
 * Each call looks at one page, from @position on, which is empty at the beginning and at the end.
 */
MUST_USE enum status due_schedules_replan(struct view *view, uint64_t now_ms,
                                          struct buffer *position, struct runs_operation *runs);

#endif
