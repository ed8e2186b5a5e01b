/* Child tasks: a parent counts its unfinished children, and reads their rows when it wakes.
 *
 * The count never blocks the parent. A child is kept as long as its parent exists. When a parent
 * ends or is removed, one entry in the queue of what is due lets maintenance cancel its unfinished
 * children, and remove those that were kept for a removed parent, in bounded steps.
 *
 * Only the apply thread. */
#ifndef HOLDFAST_STORAGE_TASKS_STEPS_CHILDREN_H
#define HOLDFAST_STORAGE_TASKS_STEPS_CHILDREN_H

#include "storage/tasks/task.h"

/* STATUS_NOT_FOUND: @child has no parent, or the parent was removed. */
MUST_USE enum status children_read_parent(struct execution *execution, const struct task_row *child,
                                          struct task_row *parent);

/* @parent has one more child, which is unfinished if @is_unfinished. Saves nothing. */
void children_count(struct task_row *parent, bool is_unfinished);

/* The finished task @child is queued again, so its parent counts it. */
MUST_USE enum status children_note_retry(struct execution *execution, const struct task_row *child);

/* @child has ended. If it was the last one, a parent that waits for its children becomes due. */
MUST_USE enum status children_note_end(struct execution *execution, const struct task_row *child);

/* @parent has ended or is removed: let maintenance look at its children. */
MUST_USE enum status children_release(struct execution *execution, const struct task_row *parent);

/* Cancel or remove those children; see noun.h. */
MUST_USE enum status children_maintain(struct execution *execution, uint64_t namespace_id,
                                       struct slice id, uint32_t *budget);

#endif
