/* Joins: a task that waits for others, its parts, and reads their results.
 *
 * A part whose retention is over is kept while the task that it blocks is unfinished. It is then in
 * the index TASK_BY_KEEPER instead of the queue of what is due. The end of the blocked task adds
 * one entry to that queue, by which maintenance removes any number of parts in steps.
 *
 * Only the apply thread. */
#ifndef HOLDFAST_STORAGE_TASKS_JOIN_H
#define HOLDFAST_STORAGE_TASKS_JOIN_H

#include "storage/tasks/task.h"

/* Has @named, whose id is in part->blocks or part->parent, only reused the id of that task? Any
 * thread. */
static inline bool join_is_id_reused(const struct task_row *part, const struct task_row *named)
{
    return named->object_id > part->object_id && !named->has_earlier_parts;
}

/* The task that @part blocks. STATUS_NOT_FOUND: it blocks none, or that task was removed. */
MUST_USE enum status join_read_blocked(struct execution *execution, const struct task_row *part,
                                       struct task_row *blocked);

/* Must the ended task @part be kept, because the task that it blocks is unfinished, or because
 * its parent exists? */
MUST_USE enum status join_is_needed(struct execution *execution, const struct task_row *part,
                                    bool *needed);

/* The retention of the ended task @row is over: remove it, or keep it while it is needed. */
MUST_USE enum status join_remove_or_keep(struct execution *execution, const struct task_row *row);

/* The task @id has ended: the parts that were kept for it become due. */
MUST_USE enum status join_release_parts(struct execution *execution, struct slice id);

/* Remove those parts; see noun.h. */
MUST_USE enum status join_expire_parts(struct execution *execution, uint64_t namespace_id,
                                       struct slice id, uint32_t *budget);

#endif
