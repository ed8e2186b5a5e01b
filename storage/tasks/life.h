/* The life of a task: each step from one place to the next, and what it brings about for others of
 * its lane, for the task that waits for it, and for its parent and children.
 *
 * @row is changed and saved. @was is the task as it is stored; where it is missing, @row is that.
 * Only the apply thread. */
#ifndef HOLDFAST_STORAGE_TASKS_LIFE_H
#define HOLDFAST_STORAGE_TASKS_LIFE_H

#include "storage/tasks/task.h"

/* A queued task: into the queue if its time has come, nothing blocks it, and its lane has a place
 * for it; else it waits for that. Changes @row and saves nothing. */
MUST_USE enum status life_wait(struct execution *execution, struct task_row *row);

/* The same for an imported task. It counts as ready since its run_at. If it has begun before, it
 * takes a free place of its lane also during its back-off, so that no later task overtakes it. */
MUST_USE enum status life_resume(struct execution *execution, struct task_row *row);

/* The task that @part blocks waits for it, unless that task runs or has succeeded. Does not save
 * @part. */
MUST_USE enum status life_block(struct execution *execution, struct task_row *part);

/* How long an ended task is kept. */
uint64_t life_retention_ms(const struct task_row *row);
/* Is its retention over, so that it is kept only for the streams of its session? */
bool life_is_only_followed(const struct execution *execution, const struct task_row *row);

/* Since when a task with PLACE_READY has been in the queue. */
uint64_t life_ready_since_ms(const struct task_row *row);

/* The time that it has waited still counts. Saves nothing. */
void life_set_priority(struct task_row *row, uint64_t priority);

/* The worker that had the task can no longer continue or end it. Saves nothing. */
void life_end_epoch(const struct execution *execution, struct task_row *row);

/* A new task that blocks none; nothing happens if its id is known, or its lane refuses it. */
MUST_USE enum status life_create(struct execution *execution, const struct new_task *given);

/* An attempt begins, of the instance @id with the registration @epoch. */
MUST_USE enum status life_start(struct execution *execution, struct slice id, uint64_t epoch,
                                struct task_row *row);
/* The instance still has it, or has it again: the same attempt. */
MUST_USE enum status life_hold(struct execution *execution, struct slice id, uint64_t epoch,
                               struct task_row *row);

/* A worker continues or ends the attempt. If it was taken for lost, that error is removed, also
 * from the earlier attempts. task_save() has to follow. */
MUST_USE enum status life_note_return(struct execution *execution, struct task_row *row);

/* An attempt is over without a result. */
struct life_return {
    bool is_counted;       /* Else the attempt does not count. */
    bool can_be_continued; /* The epoch stays, so what its worker does counts until another takes
                              it. */
    bool is_final;         /* No further attempt. */
    bool has_delay;        /* Else it is the back-off, or none if the attempt does not count. */
    uint64_t delay_ms;
};
MUST_USE enum status life_return(struct execution *execution, const struct life_return *how,
                                 const struct task_row *was, struct task_row *row);

/* It ends: succeeded, failed or cancelled. */
MUST_USE enum status life_end(struct execution *execution, enum task_status status,
                              const struct task_row *was, struct task_row *row);

/* Its worker has completed it. Repeated, that changes nothing; with another epoch than the current
 * one, or if the task has ended otherwise, @result is OUTCOME_FENCED. */
MUST_USE enum status life_complete(struct execution *execution, const struct task_operation *given,
                                   struct task_row *row, struct operation_result *result);

/* A worker is asked to end it; if there is none, it ends at once. */
MUST_USE enum status life_cancel(struct execution *execution, struct task_row *row);

/* The same for an active child whose parent has ended. It gets the error parent-ended, which it
 * keeps unless it succeeds or is retried. */
MUST_USE enum status life_cancel_child(struct execution *execution, struct task_row *row);

/* It goes at once, also from under its worker, who is told with its next poll that it is gone; what
 * waited for it goes on. */
MUST_USE enum status life_erase(struct execution *execution, struct task_row *row);

/* A failed or cancelled task starts over. */
MUST_USE enum status life_retry(struct execution *execution, struct task_row *row);

/* A queued task stops waiting for its back-off or its run_at. */
MUST_USE enum status life_make_due(struct execution *execution, struct task_row *row);

/* The time has come that row->due_ms told; see noun.h. */
MUST_USE enum status life_on_due(struct execution *execution, uint64_t namespace_id,
                                 struct slice id, uint32_t *budget);

/* Workers cannot report to a read-only namespace, so an attempt that times out there, or whose
 * worker is lost, does not count. */
bool life_is_frozen(const struct execution *execution);

#endif
