/* Child tasks: a parent counts its unfinished children, and reads their rows when it wakes.
 *
 * Unlike blocked_by, this count delays the parent only while it is suspended to wait for its
 * children. A child does not expire while its parent exists. When a parent ends or is removed, one
 * entry in the due queue makes maintenance cancel its unfinished children in bounded steps. If the
 * parent was removed, maintenance also removes the children that were kept only for it.
 *
 * Call these functions only from the apply thread. */
#ifndef HOLDFAST_STORAGE_TASKS_STEPS_CHILDREN_H
#define HOLDFAST_STORAGE_TASKS_STEPS_CHILDREN_H

#include "storage/tasks/task.h"

/* Read the parent of @child. Returns STATUS_NOT_FOUND if there is none or it was removed. */
MUST_USE enum status children_read_parent(struct execution *execution, const struct task_row *child,
                                          struct task_row *parent);

/* Mark @parent as having children, and count the new child if @is_unfinished. Does not save it. */
void children_count(struct task_row *parent, bool is_unfinished);

/* Count the retried @child as unfinished again in its parent's row. */
MUST_USE enum status children_note_retry(struct execution *execution, const struct task_row *child);

/* Remove the ended @child from its parent's count. At 0, wake a parent that waits for its
 * children. */
MUST_USE enum status children_note_end(struct execution *execution, const struct task_row *child);

/* Schedule children_maintain() for @parent, which has ended or is being removed. */
MUST_USE enum status children_release(struct execution *execution, const struct task_row *parent);

/* Maintenance callback that cancels or removes the children of task @id; see noun.h. */
MUST_USE enum status children_maintain(struct execution *execution, uint64_t namespace_id,
                                       struct slice id, uint32_t *budget);

#endif
