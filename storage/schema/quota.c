#include "storage/schema/quota.h"

#include "base/core/check.h"
#include "storage/schema/rows.h"
#include "storage/schema/tasks/rows.h"

static const char *const names[QUOTAS] = {"max_bytes", "max_tasks", "writes_per_s",
                                          "max_answer_bytes"};

const char *quota_name(enum quota quota)
{
    CHECK(quota < QUOTAS);
    return names[quota];
}

uint64_t quota_used(enum quota quota, const struct namespace_counters *counters)
{
    switch (quota) {
    case QUOTA_BYTES:
        return counters->bytes;
    case QUOTA_TASKS:
        return counters->tasks_by_status[TASK_QUEUED] + counters->tasks_by_status[TASK_RUNNING];
    case QUOTA_ANSWER_BYTES:
        return counters->answer_bytes;
    case QUOTA_WRITES:
    case QUOTAS:
        break;
    }
    return 0; /* QUOTA_WRITES limits a rate, so it has no counter. */
}
