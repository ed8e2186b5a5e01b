/* Joins: a task waits for other tasks, called its parts, and then reads their results.
 *
 * A part whose retention has expired is kept while the task that it blocks is unfinished. A kept
 * part is listed in the index TASK_BY_KEEPER instead of the due queue. When the blocked task ends,
 * a single entry in the due queue makes maintenance remove all its kept parts, in bounded steps.
 *
 * Unless noted otherwise, call these functions only from the apply thread. */
#ifndef HOLDFAST_STORAGE_TASKS_JOIN_H
#define HOLDFAST_STORAGE_TASKS_JOIN_H

#include "storage/tasks/task.h"

/* True if @named, the task found under the id in part->blocks or part->parent, is an unrelated,
 * newer task that has reused that id. Callable from any thread. */
static inline bool join_is_id_reused(const struct task_row *part, const struct task_row *named)
{
    return named->object_id > part->object_id && !named->has_earlier_parts;
}

/* Read the task that @part blocks. Returns STATUS_NOT_FOUND if there is none or it was removed. */
MUST_USE enum status join_read_blocked(struct execution *execution, const struct task_row *part,
                                       struct task_row *blocked);

/* Set *@needed if the finished task @part must be kept, because the task that it blocks is
 * unfinished or because its parent still exists. */
MUST_USE enum status join_is_needed(struct execution *execution, const struct task_row *part,
                                    bool *needed);

/* Remove the finished task @row, whose retention has expired, or keep it if it is still needed. */
MUST_USE enum status join_remove_or_keep(struct execution *execution, const struct task_row *row);

/* Schedule the removal of the parts that were kept for task @id, which has ended. */
MUST_USE enum status join_release_parts(struct execution *execution, struct slice id);

/* Maintenance callback that removes the parts kept for task @id; see noun.h. */
MUST_USE enum status join_expire_parts(struct execution *execution, uint64_t namespace_id,
                                       struct slice id, uint32_t *budget);

#endif
