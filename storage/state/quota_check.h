/* Checks a command against the quotas of its namespace (storage/schema/quota.h). Only the apply
 * thread. */
#ifndef HOLDFAST_STORAGE_QUOTA_CHECK_H
#define HOLDFAST_STORAGE_QUOTA_CHECK_H

#include "storage/state/execution.h"

/* What an answer counts for in answer_bytes. It is subtracted a day later, so this never changes.
 */
static inline uint64_t quota_answer_bytes(struct slice key, size_t result_bytes)
{
    const uint64_t overhead_bytes = 128; /* The record, and its place in the queue of expiry. */

    return overhead_bytes + key.size + result_bytes;
}

/* How many more tasks may be unfinished in the namespace. */
uint64_t quota_room_for_tasks(const struct execution *execution);

/* Does an answer that counts @answer_bytes fit into QUOTA_ANSWER_BYTES? 0: none is stored. */
bool quota_has_room_for_answer(const struct execution *execution, uint64_t answer_bytes);

/* @command was executed in a namespace that had @before, and its answer counts @answer_bytes.
 * True if it has to be undone, for the reason in @result: the namespace has more than it may, and
 * more than before, or has no room to keep the answer. What ends tasks is not refused for its
 * bytes. @result borrows from execution->row. */
bool quota_refuses(struct execution *execution, const struct command *command,
                   const struct namespace_counters *before, uint64_t answer_bytes,
                   struct operation_result *result);

#endif
