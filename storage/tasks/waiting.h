/* Why a queued task is not running. Nothing of this is stored: it follows from the rows of the task
 * and its agent when they are read. Any thread; see storage/state/view.h. */
#ifndef HOLDFAST_STORAGE_TASKS_WAITING_H
#define HOLDFAST_STORAGE_TASKS_WAITING_H

#include "storage/schema/tasks/rows.h"
#include "storage/state/view.h"

/* A task has the first of these that holds. */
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
    uint64_t until_ms;    /* When the reason ends; 0: unknown. */
    struct slice task_id; /* A task that it waits for; empty: none is known. */
};

/* The newest so many parts of a blocked task are searched for one that is unfinished. */
#define WAITING_PARTS 64u
/* So many of an agent's ready tasks are searched for the oldest. One that waits behind more tasks
 * of a higher priority is not found. */
#define WAITING_READY_TASKS 64u

/* The @mode for waiting_judge(). */
MUST_USE enum status waiting_read_mode(struct view *view, uint64_t namespace_id,
                                       enum namespace_mode *mode);

/* For a queued @task at the cluster's time @now_ms, without task_id. Pure. */
struct waiting waiting_judge(const struct task_row *task, const struct agent_row *agent,
                             const struct agent_counts *counts, enum namespace_mode mode,
                             uint64_t now_ms);

/* The same with task_id. */
MUST_USE enum status waiting_explain(struct view *view, uint64_t namespace_id,
                                     const struct task_row *task, uint64_t now_ms,
                                     struct waiting *waiting);

/* For how long the oldest ready task of @agent has waited for a worker. STATUS_NOT_FOUND: no task
 * is ready. */
MUST_USE enum status waiting_longest(struct view *view, uint64_t namespace_id,
                                     const struct agent_row *agent,
                                     const struct agent_counts *counts, uint64_t now_ms,
                                     uint64_t *wait_ms);

#endif
