/* Which schedules (storage/tasks) are due, and when each comes next: found out by the leader alone,
 * as time zones may differ from node to node. Any thread. */
#ifndef HOLDFAST_RAFT_DUE_SCHEDULES_H
#define HOLDFAST_RAFT_DUE_SCHEDULES_H

#include "base/os/log.h"
#include "storage/schema/tasks/fields.h"
#include "storage/state/view.h"

/* Fill runs->runs, which has room for LIMIT_SCHEDULE_RUNS. The ids borrow from the view. @unknown
 * remembers that a time zone was unknown here, which is told in the log. */
MUST_USE enum status due_schedules_find(struct view *view, uint64_t now_ms,
                                        struct runs_operation *runs, struct log_reminder *unknown);

#endif
