/* Checks a request's task epoch, and determines why a stale one is rejected. Callable from any
 * thread. */
#ifndef HOLDFAST_STORAGE_TASKS_EPOCH_H
#define HOLDFAST_STORAGE_TASKS_EPOCH_H

#include "storage/kv/store.h"
#include "storage/schema/preconditions.h"
#include "storage/schema/result.h"
#include "storage/schema/tasks/rows.h"

/* True if the task @row (NULL if it does not exist) is unfinished and has the epoch @given. A
 * stored epoch up to @numbers_above predates a restore, and counts as 0. On failure, @result gets
 * OUTCOME_FENCED, the current epoch, and the name of a fence_reason as its text. */
bool epoch_is_current(const struct task_row *row, uint64_t given, uint64_t numbers_above,
                      struct operation_result *result);

/* Apply epoch_is_current() to the task that @preconditions name, if any. */
MUST_USE enum status epoch_check_task(struct txn *txn, uint64_t namespace_id,
                                      uint64_t numbers_above,
                                      const struct preconditions *preconditions,
                                      struct operation_result *result);

#endif
