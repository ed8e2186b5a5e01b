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

#endif
