/* The records of a task's steps and waits.
 *
 * They are keyed by the task's object id, so they become unreadable with the task, and maintenance
 * removes them later. The task's row counts them. Only the apply thread, except for step_list(). */
#ifndef HOLDFAST_STORAGE_TASKS_STEPS_STEP_H
#define HOLDFAST_STORAGE_TASKS_STEPS_STEP_H

#include "storage/state/expiry.h"
#include "storage/state/view.h"
#include "storage/tasks/task.h"

/* STATUS_NOT_FOUND leaves @step unchanged. */
MUST_USE enum status step_read(struct txn *txn, const struct task_row *task, enum step_kind kind,
                               struct slice name, struct step_row *step);

/* How many records a task can have. */
uint64_t step_limit(const struct execution *execution);

/* Is @task within its limits with the new record @step? */
bool step_fits(const struct execution *execution, const struct task_row *task,
               const struct step_row *step);

/* Store a new record. A seq of 0 becomes the next one. task_save() has to follow. */
MUST_USE enum status step_add(struct execution *execution, struct task_row *task,
                              struct step_row *step);

/* End the waiting record @wait with a signal's @value. task_save() has to follow. */
MUST_USE enum status step_signal(struct execution *execution, struct task_row *task,
                                 struct step_row *wait, struct slice value);

/* Does @wait still wait although its deadline has come? */
bool step_is_overdue(const struct step_row *wait, uint64_t now_ms);

/* Store the timeout of the wait @name, if that exists and is overdue. Once stored, it also holds
 * in a cluster with an earlier clock. */
MUST_USE enum status step_time_out(struct execution *execution, const struct task_row *task,
                                   struct slice name);

/* See noun.h. */
MUST_USE enum status step_purge(struct execution *execution, const struct purge *purge,
                                uint32_t *budget, bool *done);

struct step_filter {
    enum step_kind kind; /* STEP_KINDS: any. */
    struct slice name;   /* Empty: any. */
};

/* A page of records, by kind and name; see view.h. Any thread. */
typedef bool (*step_row_cb)(void *data, const struct step_row *step);
MUST_USE enum status step_list(struct view *view, const struct task_row *task,
                               const struct step_filter *filter, struct buffer *position,
                               step_row_cb cb, void *data);

#endif
