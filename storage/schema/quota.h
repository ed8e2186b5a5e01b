/* What a namespace may hold and do at most.
 *
 * The numbers are in its row, for any reader: namespace_row.quotas[QUOTA_...], 0: there is none.
 * The state machine keeps to all but QUOTA_WRITES exactly, by the namespace's counters. */
#ifndef HOLDFAST_STORAGE_QUOTA_H
#define HOLDFAST_STORAGE_QUOTA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Stored: never change or reuse a number. */
enum quota {
    QUOTA_BYTES = 0,        /* max_bytes: as namespace_counters counts them. */
    QUOTA_TASKS = 1,        /* max_tasks: that are unfinished. */
    QUOTA_WRITES = 2,       /* writes_per_s: over the cluster. */
    QUOTA_ANSWER_BYTES = 3, /* max_answer_bytes: of the answers in idempotency.h. */
    QUOTAS
};

/* The feature level that brought them (feature.h). */
#define QUOTA_LEVEL 2

/* The level from which answers are counted, and QUOTA_ANSWER_BYTES can be given. */
#define QUOTA_ANSWERS_LEVEL 3

struct namespace_counters;

/* As clients call it. */
const char *quota_name(enum quota quota);

/* How much of it a namespace with these counts uses; 0 for QUOTA_WRITES. */
uint64_t quota_used(enum quota quota, const struct namespace_counters *counters);

#endif
