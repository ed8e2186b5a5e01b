/* Results that are lists: what a poll brought, and the tasks that were created. They end with their
 * bytes. Walking borrows from them. Pure, any thread. */
#ifndef HOLDFAST_STORAGE_TASKS_RESULT_H
#define HOLDFAST_STORAGE_TASKS_RESULT_H

#include "base/core/error.h"
#include "storage/schema/tasks/rows.h"

/* Stored: never change or reuse a number. */
enum polled_kind {
    POLLED_TASK = 0,      /* To be started. */
    POLLED_CANCELLED = 1, /* To be wound down. */
    POLLED_GONE = 2,      /* To be dropped. */
    POLLED_KINDS
};

struct polled {
    enum polled_kind kind;
    struct slice id;
    /* With POLLED_TASK: */
    struct task_row row;
    struct slice payload;  /* JSON; empty: null. */
    struct slice progress; /* Likewise. */
};

void polled_add(struct buffer *list, const struct polled *polled);
/* The next one of a row of the kind ROW_POLLED; @walk starts as the row. False behind the last. */
bool polled_next(struct slice *walk, struct polled *polled);

/* Why an epoch is not that of its task. The name is the text of OUTCOME_FENCED. */
enum fence_reason {
    FENCE_NO_TASK,
    FENCE_RESTORED,
    FENCE_UNKNOWN_EPOCH,
    FENCE_TAKEN_OVER,
    FENCE_WORKER_LOST,
    FENCE_TIMEOUT,
    FENCE_REQUEUED,
    FENCE_SUCCEEDED,
    FENCE_FAILED,
    FENCE_CANCELLED,
    FENCE_NO_HOLDER,
    FENCE_REASONS
};
const char *fence_reason_name(enum fence_reason reason);

/* The number of OUTCOME_BUSY: why its task is in the way. */
enum busy_cause {
    BUSY_LANE = 0,   /* It is unfinished, and in the lane of the new task. */
    BUSY_BLOCKED = 1 /* The new task is to block it, but it may have started. */
};

struct created_task {
    bool is_duplicate; /* It was there already. */
    struct task_row row;
};

void created_add(struct buffer *list, const struct created_task *created);
/* The same for ROW_TASKS. */
bool created_next(struct slice *walk, struct created_task *created);

#endif
