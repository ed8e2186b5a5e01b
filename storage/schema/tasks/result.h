/* The result lists of a poll and of task creation. A list has no count, and ends where its bytes
 * end. Decoded entries borrow from those bytes. Pure functions, callable from any thread. */
#ifndef HOLDFAST_STORAGE_TASKS_RESULT_H
#define HOLDFAST_STORAGE_TASKS_RESULT_H

#include "base/core/error.h"
#include "storage/schema/tasks/rows.h"

/* Stored: never change or reuse a number. */
enum polled_kind {
    POLLED_TASK = 0,      /* The worker should start the task. */
    POLLED_CANCELLED = 1, /* The worker should stop the work, and end the task. */
    /* The worker should drop the task: it no longer holds it, may not resume it because of
     * LIMIT_HELD_TASKS, or reported a completion that was rejected. */
    POLLED_GONE = 2,
    POLLED_KINDS
};

struct polled {
    enum polled_kind kind;
    struct slice id;
    /* The remaining fields are set only for POLLED_TASK. */
    struct task_row row;
    struct slice payload;  /* JSON; empty means null. */
    struct slice progress; /* JSON; empty means null. */
};

void polled_add(struct buffer *list, const struct polled *polled);
/* Read the next entry from @walk, and advance @walk; false after the last one. Initialize @walk
 * to the row of a ROW_POLLED result. */
bool polled_next(struct slice *walk, struct polled *polled);

/* Why a task epoch was rejected. The reason's name is the text of an OUTCOME_FENCED result. */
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

/* Why the task named in an OUTCOME_BUSY result conflicts with the new task. Sent in
 * result.number. */
enum busy_cause {
    /* The new task's lane has an unfinished task, which is normally the named one. If the lane
     * has only delayed or blocked tasks, the named task may have ended or been removed. */
    BUSY_LANE = 0,
    /* The new task would block the named task, which may already have started or ended. */
    BUSY_BLOCKED = 1
};

struct created_task {
    bool is_duplicate; /* The task existed before this request. */
    struct task_row row;
};

void created_add(struct buffer *list, const struct created_task *created);
/* Read the next entry from @walk, and advance @walk; false after the last one. Initialize @walk
 * to the row of a ROW_TASKS result. */
bool created_next(struct slice *walk, struct created_task *created);

#endif
