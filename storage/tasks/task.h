/* Storage of tasks. The row holds a task's state, and all index entries are derived from the row.
 *
 *   task row                   keyed by namespace and id
 *   payload, progress, result  keyed by object id; each is stored only if it is not null
 *   attempt history            keyed by object id; only if an attempt was unsuccessful (attempts.h)
 *   steps and waits            keyed by object id (steps/step.h)
 *   list indexes               in creation order: all tasks, and by agent, session, user, blocked
 *                              task, parent, and agent plus status (except "succeeded")
 *   kept index                 after the task's retention, by the task that still needs it
 *   active child index         by parent, until the child ends or is being cancelled
 *   ready queue                by agent
 *   lane entries               for tasks that are waiting or active in a lane
 *   held list                  by the epoch of the instance that runs the task
 *   due queue                  by the time of the task's next timed transition
 *
 * The slices of a row are valid until the transaction ends. Only the apply thread writes.
 */
#ifndef HOLDFAST_STORAGE_TASKS_TASK_H
#define HOLDFAST_STORAGE_TASKS_TASK_H

#include "storage/schema/keys.h"
#include "storage/schema/tasks/rows.h"
#include "storage/state/execution.h"

/* Error types that have a special meaning to the cluster. */
#define TASK_ERROR_TIMEOUT      "timeout"
#define TASK_ERROR_WORKER_LOST  "worker-lost"
#define TASK_ERROR_CANCELLED    "cancelled" /* Appears only in the attempt history. */
#define TASK_ERROR_PARENT_ENDED "parent-ended"
#define TASK_ERROR_EFFECTS_KEPT "effects-kept" /* Reported by workers; prevents a retry. */
#define TASK_ERROR_OUTAGE       "outage"       /* Reported by workers; only affects a metric. */

static inline bool task_is_unfinished(const struct task_row *row)
{
    return row->status == TASK_QUEUED || row->status == TASK_RUNNING;
}

/* True if a worker has ever received the task. No single field suffices: a release or a retry
 * can reset attempt to 0, and an imported task may lack started_at_ms. */
static inline bool task_has_started(const struct task_row *row)
{
    return row->attempt > 0 || row->started_at_ms != 0 || row->suspended_on.size > 0;
}

/* True if the task is past its retention, but kept for its parent or the task it blocks
 * (join.h). */
static inline bool task_is_kept(const struct task_row *row)
{
    return !task_is_unfinished(row) && row->due_ms == 0 && row->blocks.size + row->parent.size > 0;
}

/* True if the task is a child that must be cancelled when its parent ends. */
static inline bool task_is_active_child(const struct task_row *row)
{
    return row->parent.size > 0 && task_is_unfinished(row) && row->cancelled_at_ms == 0;
}

/* The task's revision, ignoring changes that were only side effects of bulk actions. */
static inline uint64_t task_own_revision(const struct task_row *row)
{
    return row->revision_before_bulk != 0 ? row->revision_before_bulk : row->revision;
}

/* Returns STATUS_NOT_FOUND if the task does not exist. */
MUST_USE enum status task_read(struct txn *txn, uint64_t namespace_id, struct slice id,
                               struct task_row *row);

/* Write the row @now, update the indexes and counters, and record the change. @was is the stored
 * row, or NULL for a new task. If @now is NULL, the task is deleted. */
MUST_USE enum status task_save(struct execution *execution, const struct task_row *was,
                               struct task_row *now);

/* Store a task's payload, progress, result or attempts; an empty @text deletes the record. The
 * caller must then call task_save(), because the size is stored in @row. */
MUST_USE enum status task_write_text(struct txn *txn, struct task_row *row, enum task_text which,
                                     struct slice text);
/* Read what task_write_text() stored. @text is empty if there is no such record. */
MUST_USE enum status task_read_text(struct txn *txn, const struct task_row *row,
                                    enum task_text which, struct slice *text);

/* Read a lane's row. Returns STATUS_NOT_FOUND if the lane has no unfinished task. */
MUST_USE enum status lane_read(struct txn *txn, uint64_t agent, struct slice lane,
                               struct lane_row *row);

/* Subtract the cost of handling one task from @budget, the number of records that a maintenance
 * step may still touch. */
static inline void task_spend(uint32_t *budget)
{
    const uint32_t records = 4;

    *budget -= records < *budget ? records : *budget;
}

/* Remove a task of a deleted namespace; see noun.h. */
MUST_USE enum status task_abandon(struct execution *execution, uint64_t namespace_id,
                                  struct slice id, uint32_t *budget);

#endif
