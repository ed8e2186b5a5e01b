/* The state transitions of a task, and their effects on other tasks in its lane, on the task that
 * it blocks, and on its parent and children.
 *
 * Unless noted otherwise, each function modifies @row and saves it. @was is the stored row; a
 * function without @was expects @row to equal the stored row. Only the apply thread writes.
 */
#ifndef HOLDFAST_STORAGE_TASKS_LIFECYCLE_H
#define HOLDFAST_STORAGE_TASKS_LIFECYCLE_H

#include "storage/tasks/task.h"

/* Set the queue position and due time of a queued task. It becomes ready if its run_at has passed,
 * no task blocks it, and its lane has a free slot. Modifies @row, but does not save it. */
MUST_USE enum status lifecycle_wait(struct execution *execution, struct task_row *row);

/* Like lifecycle_wait(), for an imported task, which counts as ready since its run_at. A task that
 * had already started takes a free lane slot even during its backoff, so no later task overtakes
 * it. */
MUST_USE enum status lifecycle_resume(struct execution *execution, struct task_row *row);

/* Make the task named in part->blocks wait for @part, unless that task is running or has
 * succeeded. Does not save @part. */
MUST_USE enum status lifecycle_block(struct execution *execution, struct task_row *part);

/* How long a finished task is retained. */
uint64_t lifecycle_retention_ms(const struct task_row *row);
/* True if the finished task's retention has expired, and it is kept only so that its session's
 * event streams can still read it (FOLLOWED_MS). */
bool lifecycle_is_only_followed(const struct execution *execution, const struct task_row *row);

/* The time at which a task with PLACE_READY entered the ready queue. */
uint64_t lifecycle_ready_since_ms(const struct task_row *row);

/* Change the priority, preserving the time that the task has already waited. Does not save @row. */
void lifecycle_set_priority(struct task_row *row, uint64_t priority);

/* Assign a new epoch, so the last holder can no longer resume or end the task. Does not save. */
void lifecycle_end_epoch(const struct execution *execution, struct task_row *row);

/* Create the task @given for a schedule's run. Its id must come from run_id_append(), and its
 * "blocks" must be empty. Creates no task if the id exists or the lane rejects it. */
MUST_USE enum status lifecycle_create_scheduled(struct execution *execution,
                                                const struct new_task *given);

/* Start a new attempt on the instance @id, whose registration has @epoch. */
MUST_USE enum status lifecycle_start(struct execution *execution, struct slice id, uint64_t epoch,
                                     struct task_row *row);
/* Let the instance @id, registered with @epoch, continue the task's current attempt. If the task
 * was requeued because its worker was presumed lost, it becomes running again. */
MUST_USE enum status lifecycle_hold(struct execution *execution, struct slice id, uint64_t epoch,
                                    struct task_row *row);

/* Call when a worker resumes or ends an attempt. If the worker was presumed lost, this removes
 * the worker-lost error from @row and from the attempt history. The caller must call
 * task_save(). */
MUST_USE enum status lifecycle_note_return(struct execution *execution, struct task_row *row);

/* Options for lifecycle_return(), which ends an attempt without a result, and requeues or ends the
 * task. */
struct lifecycle_return {
    bool is_counted; /* The attempt counts toward max_attempts. */
    /* The worker is gone. Keep the epoch, so its writes are accepted until another worker takes
     * the task. */
    bool can_be_continued;
    bool is_final; /* Fail the task without a further attempt. */
    /* Requeue with delay_ms. The default delay is the backoff if is_counted, and 0 otherwise. */
    bool has_delay;
    uint64_t delay_ms;
};
MUST_USE enum status lifecycle_return(struct execution *execution,
                                      const struct lifecycle_return *how,
                                      const struct task_row *was, struct task_row *row);

/* True if the queued or running task is a suspect: it has lost its worker in its last attempt.
 * Another task may have killed that worker, so lifecycle_return() grants one more attempt. An
 * instance gets one suspect at a time, so that the next crash fails only the task that causes it.
 */
bool lifecycle_is_suspect(const struct execution *execution, const struct task_row *row);

/* Delay a ready task by @delay_ms. It keeps its lane slot and its epoch. */
MUST_USE enum status lifecycle_postpone(struct execution *execution, struct task_row *row,
                                        uint64_t delay_ms);

/* Finish the task with @status: succeeded, failed or cancelled. */
MUST_USE enum status lifecycle_end(struct execution *execution, enum task_status status,
                                   const struct task_row *was, struct task_row *row);

/* Complete the task with the result in @given. Repeating a completion outside a transaction
 * succeeds without effect. In all other cases, a stale epoch or an already finished task sets
 * @result to OUTCOME_FENCED. */
MUST_USE enum status lifecycle_complete(struct execution *execution,
                                        const struct task_operation *given, struct task_row *row,
                                        struct operation_result *result);

/* Cancel a queued task immediately, or ask the worker of a running task to end it. */
MUST_USE enum status lifecycle_cancel(struct execution *execution, struct task_row *row);

/* Like lifecycle_cancel(), for an active child whose parent has ended. The child gets the error
 * parent-ended, and keeps it unless it succeeds or is retried. */
MUST_USE enum status lifecycle_cancel_child(struct execution *execution, struct task_row *row);

/* Delete the task immediately, even if it is running; its worker's next poll reports it as gone.
 * Tasks that were waiting for it are released. */
MUST_USE enum status lifecycle_erase(struct execution *execution, struct task_row *row);

/* Requeue a failed or cancelled task, and reset its attempt count. */
MUST_USE enum status lifecycle_retry(struct execution *execution, struct task_row *row);

/* Make a queued task skip the rest of its backoff or its wait for run_at. */
MUST_USE enum status lifecycle_make_due(struct execution *execution, struct task_row *row);

/* Maintenance callback for a task whose due_ms has been reached; see noun.h. */
MUST_USE enum status lifecycle_on_due(struct execution *execution, uint64_t namespace_id,
                                      struct slice id, uint32_t *budget);

/* True if the namespace is read-only. Workers cannot report results there, so callers do not count
 * a timeout or a lost worker toward max_attempts. */
bool lifecycle_is_frozen(const struct execution *execution);

#endif
