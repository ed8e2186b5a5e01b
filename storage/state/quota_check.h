/* Checks a command against its namespace's quotas (storage/schema/quota.h). Apply thread only. */
#ifndef HOLDFAST_STORAGE_QUOTA_CHECK_H
#define HOLDFAST_STORAGE_QUOTA_CHECK_H

#include "storage/state/execution.h"

/* The size that a stored idempotent response adds to answer_bytes. Never change the formula: the
 * same amount is subtracted when the response expires a day later. */
static inline uint64_t quota_answer_bytes(struct slice key, size_t result_bytes)
{
    /* A fixed charge for the stored record and its expiry queue entry. */
    const uint64_t overhead_bytes = 128;

    return overhead_bytes + key.size + result_bytes;
}

/* How many more unfinished tasks the namespace's quota allows; UINT64_MAX if it has none. */
uint64_t quota_room_for_tasks(const struct execution *execution);

/* True if a response of @answer_bytes fits in QUOTA_ANSWER_BYTES. Pass 0 if none is stored. */
bool quota_has_room_for_answer(const struct execution *execution, uint64_t answer_bytes);

/* Call after executing @command. @before has the namespace's earlier counters, and @answer_bytes
 * the size of the response to store. Returns true if the command must be rolled back: it raised
 * usage and left it above a quota, or its response does not fit. The byte quotas never reject a
 * command that only ends tasks. The reason is set in @result, which borrows from execution->row. */
bool quota_refuses(struct execution *execution, const struct command *command,
                   const struct namespace_counters *before, uint64_t answer_bytes,
                   struct operation_result *result);

#endif
