/* Tasks in the state: the row says where a task stands, and every other record that leads to it
 * follows from the row.
 *
 *   task row                   by namespace and id
 *   payload, progress, result  by object id, each if it is not null
 *   earlier attempts           likewise, if one did not succeed (attempts.h)
 *   steps and waits            likewise (steps/step.h)
 *   index entries              in the order of creation: of all, by agent, session, user, the task
 *                              that waits for it, its parent, and by agent and status (but for
 *                              "succeeded")
 *   kept                       by the task that it is kept for, after its retention
 *   active child               by its parent, until it ends or is being cancelled
 *   ready                      the agent's queue
 *   lane entries               behind others, or active
 *   held                       by the registration that runs it
 *   due                        the next time at which something happens to it
 *
 * Slices of a row that was read borrow until the end of the transaction. Only the apply thread. */
#ifndef HOLDFAST_STORAGE_TASKS_TASK_H
#define HOLDFAST_STORAGE_TASKS_TASK_H

#include "storage/schema/keys.h"
#include "storage/schema/tasks/rows.h"
#include "storage/state/execution.h"

/* The types of the errors that the cluster gives a task. */
#define TASK_ERROR_TIMEOUT      "timeout"
#define TASK_ERROR_WORKER_LOST  "worker-lost"
#define TASK_ERROR_CANCELLED    "cancelled" /* Only of an attempt. */
#define TASK_ERROR_PARENT_ENDED "parent-ended"
#define TASK_ERROR_OUTAGE       "outage" /* Workers report it. It affects only a metric. */

static inline bool task_is_unfinished(const struct task_row *row)
{
    return row->status == TASK_QUEUED || row->status == TASK_RUNNING;
}

/* A release or a retry lowers "attempt" to 0. An imported task may lack the time. */
static inline bool task_has_started(const struct task_row *row)
{
    return row->attempt > 0 || row->started_at_ms != 0 || row->suspended_on.size > 0;
}

/* Its retention is over, but its parent or the task that it blocks needs it (join.h). */
static inline bool task_is_kept(const struct task_row *row)
{
    return !task_is_unfinished(row) && row->due_ms == 0 && row->blocks.size + row->parent.size > 0;
}

/* Must the end of its parent cancel it? */
static inline bool task_is_active_child(const struct task_row *row)
{
    return row->parent.size > 0 && task_is_unfinished(row) && row->cancelled_at_ms == 0;
}

/* Its revision, without the side effects of actions on many tasks. */
static inline uint64_t task_own_revision(const struct task_row *row)
{
    return row->revision_before_bulk != 0 ? row->revision_before_bulk : row->revision;
}

/* STATUS_NOT_FOUND. */
MUST_USE enum status task_read(struct txn *txn, uint64_t namespace_id, struct slice id,
                               struct task_row *row);

/* Write the row, and all that follows from it. @was: as it is stored; NULL: the task is new.
 * @now: NULL: it goes. Notes the change. */
MUST_USE enum status task_save(struct execution *execution, const struct task_row *was,
                               struct task_row *now);

/* One of its documents; empty: null. task_save() has to follow, as the row knows the size. */
MUST_USE enum status task_write_text(struct txn *txn, struct task_row *row, enum task_text which,
                                     struct slice text);
/* Empty: null. */
MUST_USE enum status task_read_text(struct txn *txn, const struct task_row *row,
                                    enum task_text which, struct slice *text);

/* Those of one lane; STATUS_NOT_FOUND: it has no unfinished task. */
MUST_USE enum status lane_read(struct txn *txn, uint64_t agent, struct slice lane,
                               struct lane_row *row);

/* A step of maintenance counts a task as several records. */
static inline void task_spend(uint32_t *budget)
{
    const uint32_t records = 4;

    *budget -= records < *budget ? records : *budget;
}

/* The namespace is deleted, and its task with it; see noun.h. */
MUST_USE enum status task_abandon(struct execution *execution, uint64_t namespace_id,
                                  struct slice id, uint32_t *budget);

#endif
