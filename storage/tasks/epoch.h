/* Whether an epoch that a request names is still that of its task, and if not, why. Any thread. */
#ifndef HOLDFAST_STORAGE_TASKS_EPOCH_H
#define HOLDFAST_STORAGE_TASKS_EPOCH_H

#include "storage/kv/store.h"
#include "storage/schema/preconditions.h"
#include "storage/schema/result.h"
#include "storage/schema/tasks/rows.h"

/* Is the task @row (NULL: there is none) unfinished, with the epoch @given? Epochs up to
 * @numbers_above are from before a restore. If not, @result gets OUTCOME_FENCED with the current
 * epoch, and the name of an enum fence_reason as its text. */
bool epoch_is_current(const struct task_row *row, uint64_t given, uint64_t numbers_above,
                      struct operation_result *result);

/* The same for the task that @preconditions name, if they name one. */
MUST_USE enum status epoch_check_task(struct txn *txn, uint64_t namespace_id,
                                      uint64_t numbers_above,
                                      const struct preconditions *preconditions,
                                      struct operation_result *result);

#endif
