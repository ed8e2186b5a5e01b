/* The records of a task's steps and waits.
 *
 * Records are keyed by the task's object id, so removing the task makes them unreachable, and
 * maintenance deletes them later. The task's row holds their count. Call these functions, except
 * step_list(), only from the apply thread. */
#ifndef HOLDFAST_STORAGE_TASKS_STEPS_STEP_H
#define HOLDFAST_STORAGE_TASKS_STEPS_STEP_H

#include "storage/state/expiry.h"
#include "storage/state/view.h"
#include "storage/tasks/task.h"

/* Returns STATUS_NOT_FOUND, and leaves @step unchanged, if there is no such record. */
MUST_USE enum status step_read(struct txn *txn, const struct task_row *task, enum step_kind kind,
                               struct slice name, struct step_row *step);

/* The maximum number of step and wait records per task, at the current feature level. */
uint64_t step_limit(const struct execution *execution);

/* True if adding @step keeps @task within its limits on the number and size of records. */
bool step_fits(const struct execution *execution, const struct task_row *task,
               const struct step_row *step);

/* Store a new record. If step->seq is 0, assign the next number. The caller must call
 * task_save(). */
MUST_USE enum status step_add(struct execution *execution, struct task_row *task,
                              struct step_row *step);

/* End the pending @wait with a signal's @value. The caller must call task_save(). */
MUST_USE enum status step_signal(struct execution *execution, struct task_row *task,
                                 struct step_row *wait, struct slice value);

/* True if @wait is still pending although its deadline has been reached. */
bool step_is_overdue(const struct step_row *wait, uint64_t now_ms);

/* Mark the wait @name as timed out, if it exists and is overdue. Storing this status keeps the wait
 * timed out even if the task is later imported into a cluster whose clock is behind. */
MUST_USE enum status step_time_out(struct execution *execution, const struct task_row *task,
                                   struct slice name);

/* Maintenance callback that deletes the records of a removed task; see noun.h. */
MUST_USE enum status step_purge(struct execution *execution, const struct purge *purge,
                                uint32_t *budget, bool *done);

struct step_filter {
    enum step_kind kind; /* STEP_KINDS matches any kind. */
    struct slice name;   /* Empty matches any name. */
};

/* step_list() lists a page of records, sorted by kind and name; see view.h. Callable from any
 * thread. */
typedef bool (*step_row_cb)(void *data, const struct step_row *step);
MUST_USE enum status step_list(struct view *view, const struct task_row *task,
                               const struct step_filter *filter, struct buffer *position,
                               step_row_cb cb, void *data);

#endif
