/* Namespace quotas.
 *
 * The limits are stored in namespace_row.quotas[QUOTA_...], where 0 means unlimited. The state
 * machine enforces all except QUOTA_WRITES, using the exact values in the namespace's counters. */
#ifndef HOLDFAST_STORAGE_QUOTA_H
#define HOLDFAST_STORAGE_QUOTA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Stored: never change or reuse a number. */
enum quota {
    QUOTA_BYTES = 0,        /* max_bytes: limits namespace_counters.bytes. */
    QUOTA_TASKS = 1,        /* max_tasks: limits the number of unfinished tasks. */
    QUOTA_WRITES = 2,       /* writes_per_s: limits the cluster-wide write rate. */
    QUOTA_ANSWER_BYTES = 3, /* max_answer_bytes: limits stored responses (idempotency.h). */
    QUOTAS
};

struct namespace_counters;

/* The quota's name in the API, such as "max_bytes". */
const char *quota_name(enum quota quota);

/* The usage of @quota according to @counters. Always 0 for QUOTA_WRITES. */
uint64_t quota_used(enum quota quota, const struct namespace_counters *counters);

#endif
