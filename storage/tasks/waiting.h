/* Explains why a queued task is not running. The reason is not stored, but computed on each read
 * from the task, its agent and the namespace's mode. Callable from any thread; see
 * storage/state/view.h. */
#ifndef HOLDFAST_STORAGE_TASKS_WAITING_H
#define HOLDFAST_STORAGE_TASKS_WAITING_H

#include "storage/schema/tasks/rows.h"
#include "storage/state/view.h"

/* Why a task waits. If several reasons apply, the first in this list is reported. */
enum wait_reason {
    WAIT_BLOCKED,
    WAIT_LANE,
    WAIT_SUSPENDED,
    WAIT_BACKOFF,
    WAIT_SCHEDULED,
    WAIT_READ_ONLY,
    WAIT_PAUSED,
    WAIT_NO_WORKER,
    WAIT_MAX_RUNNING,
    WAIT_RATE,
    WAIT_BUSY,
    WAIT_REASONS
};

struct waiting {
    enum wait_reason reason;
    uint64_t since_ms;
    uint64_t until_ms;    /* When @reason stops applying; 0 if unknown. */
    struct slice task_id; /* A task that this one waits for; empty if none is known. */
};

/* To name a task that a blocked task waits for, at most this many of the tasks that block it are
 * examined, newest first. */
#define WAITING_PARTS 64u
/* How many of an agent's ready tasks are searched for the oldest. The search misses a task that
 * is queued behind this many tasks of higher priority. */
#define WAITING_READY_TASKS 64u

/* Read the namespace's mode, which waiting_judge() needs. */
MUST_USE enum status waiting_read_mode(struct view *view, uint64_t namespace_id,
                                       enum namespace_mode *mode);

/* Determine why the queued @task waits at cluster time @now_ms. Leaves task_id empty. Pure. */
struct waiting waiting_judge(const struct task_row *task, const struct agent_row *agent,
                             const struct agent_counts *counts, enum namespace_mode mode,
                             uint64_t now_ms);

/* Like waiting_judge(), but reads the agent from @view and also fills in task_id. */
MUST_USE enum status waiting_explain(struct view *view, uint64_t namespace_id,
                                     const struct task_row *task, uint64_t now_ms,
                                     struct waiting *waiting);

/* Get how long the oldest ready task of @agent has waited for a worker. Returns STATUS_NOT_FOUND
 * if no task is ready. */
MUST_USE enum status waiting_longest(struct view *view, uint64_t namespace_id,
                                     const struct agent_row *agent,
                                     const struct agent_counts *counts, uint64_t now_ms,
                                     uint64_t *wait_ms);

#endif
