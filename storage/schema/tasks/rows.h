/* The rows of agents, instances and tasks: see storage/schema/rows.h and row_format.h. */
#ifndef HOLDFAST_STORAGE_TASKS_ROWS_H
#define HOLDFAST_STORAGE_TASKS_ROWS_H

#include "storage/schema/rows.h"

struct agent_row {
    struct slice id;
    uint64_t object_id; /* Never reused. */
    struct slice metadata;
    uint64_t max_running;     /* 0 means unlimited. */
    uint64_t paused_until_ms; /* 0 if no pause is set. */
    uint64_t revision;
    uint64_t created_at_ms;
    uint64_t max_starts_per_minute; /* 0 means unlimited. */
    /* The agent's tasks are handled by people, so long waits are normal. */
    bool is_manual;
};

/* An agent's counters. Stored separately from agent_row, because every task transition changes
 * them. */
struct agent_counts {
    uint64_t instances; /* Number of live instances. */
    uint64_t tasks;     /* Number of stored tasks, including finished ones. */
    uint64_t queued;
    uint64_t running;
    /* Numbers of stored finished tasks. At feature levels before FEATURE_LEVEL_AGENT_COUNTS,
     * they are not decremented when a task is removed; see agent_correct_counts(). */
    uint64_t succeeded;
    uint64_t failed;
    uint64_t cancelled;
    /* Lower bound of the place_number of all ready tasks. A search of the ready queue starts
     * here, to skip the deletion markers that dequeued tasks leave in the memtable until the next
     * flush. */
    uint64_t ready_from;
    uint64_t left_at_ms;        /* When @instances last dropped to 0; 0 if it never has. */
    uint64_t last_failed_at_ms; /* When a task last got the status "failed"; 0 if never. */
    /* max_starts_per_minute gives each task start an evenly spaced time slot (agent.c). This is
     * the time of the last slot used; 0 if there was none. */
    uint64_t start_slot_us;
};

struct instance_row {
    struct slice id;
    struct slice agent_id;
    uint64_t epoch;
    uint64_t ttl_ms;
    struct slice address; /* Empty means null. */
    struct slice metadata;
    uint64_t created_at_ms;
    uint64_t forget_at_ms; /* When to delete this row; 0 until the lease has ended. */
};

/* The active lease of an instance, keyed by the instance's epoch. */
struct lease_row {
    uint64_t namespace_id;
    struct slice agent_id;
    struct slice instance_id;
    uint64_t ttl_ms;
};

/* The queue that a task is in. Stored: never change or reuse a number. */
enum task_place {
    PLACE_NONE = 0, /* The task waits for a time or for other tasks, or is not queued. */
    PLACE_LANE = 1, /* The task waits for a free slot in its lane. */
    PLACE_READY = 2,
    TASK_PLACES
};

struct task_row {
    struct slice id;
    uint64_t object_id; /* Never reused; increases in order of creation. */
    struct slice agent_id;
    uint64_t agent_object_id;
    struct slice type; /* Empty means null, here and in the next four fields. */
    struct slice session_id;
    struct slice user_id;
    struct slice lane;
    struct slice blocks; /* The task that waits for this one. */
    uint64_t parallel;
    uint64_t blocked_by; /* Number of unfinished tasks that block this one. */
    uint64_t priority;
    enum task_status status;
    uint64_t attempt;
    uint64_t max_attempts;
    uint64_t backoff_ms;
    uint64_t max_backoff_ms; /* 0 if not set. */
    uint64_t timeout_ms;     /* 0 if there is no timeout. */
    uint64_t retention_ms;
    uint64_t epoch; /* Fencing token; 0 in a new task. */
    /* Id of the instance that holds or last held the task; may be empty. */
    struct slice holder;
    uint64_t holder_epoch;    /* Epoch of the holder's registration. */
    uint64_t cancelled_at_ms; /* When the running task was asked to cancel; otherwise 0. */
    struct slice error_type;  /* Empty means null. */
    struct slice error_message;
    uint64_t run_at_ms;
    uint64_t created_at_ms;
    uint64_t started_at_ms; /* Start of the last attempt; 0 if there was none. */
    uint64_t ended_at_ms;   /* 0 while the task is unfinished. */
    uint64_t revision;
    /* Sizes of the four documents that are stored apart from the row; 0 if one is absent. */
    uint64_t payload_bytes;
    uint64_t progress_bytes;
    uint64_t result_bytes;
    uint64_t attempts_bytes;
    /* If the task's latest changes were side effects of a bulk action, such as moving up in its
     * lane, the revision before those changes; otherwise 0. Bulk actions compare their max_revision
     * with this, so that their own side effects do not make them skip the task. */
    uint64_t revision_before_bulk;
    bool has_earlier_parts; /* An import stored children or blocking tasks before this task. */
    /* Scheduling state, from which task.c derives the task's index entries. */
    bool is_active; /* The task holds a lane slot, until it ends or is blocked again. */
    /* This task has ended before, so the task in @blocks no longer counts it in blocked_by. */
    bool was_ended;
    enum task_place place;
    uint64_t place_number; /* Sort key within the lane or the ready queue. */
    uint64_t due_ms;       /* Time of the next start, timeout, cancel deadline or removal, or 0. */
    uint64_t steps;        /* Number of step and wait records. */
    uint64_t step_bytes;
    struct slice suspended_on; /* Name of the wait that suspends the task; otherwise empty. */
    struct slice parent;       /* Id of the parent task; empty if there is none. */
    uint64_t children;         /* Number of unfinished children. */
    bool is_parent;            /* The task has or had children. */
    bool waits_for_children;   /* The suspended task becomes due when its last child ends. */
};

/* Stored: never change or reuse a number. */
enum step_kind { STEP_KIND_STEP = 0, STEP_KIND_WAIT = 1, STEP_KINDS };
/* Stored: never change or reuse a number. */
enum step_status {
    STEP_DONE = 0,
    STEP_FAILED = 1,
    STEP_WAITING = 2,
    STEP_TIMED_OUT = 3,
    STEP_STATUSES
};

/* Names of the step kinds and statuses. Both arrays are NULL-terminated. */
extern const char *const step_kinds[STEP_KINDS + 1];
extern const char *const step_statuses[STEP_STATUSES + 1];

/* A step or a wait of a task. The record is immutable unless its status is STEP_WAITING. */
struct step_row {
    enum step_kind kind;
    enum step_status status;
    struct slice name;
    uint64_t seq;       /* Position in the order of creation, starting at 1. */
    struct slice value; /* JSON; empty means null. */
    struct slice error_type;
    struct slice error_message;
    uint64_t until_ms; /* The deadline of a wait; 0 if there is none. */
    uint64_t created_at_ms;
    uint64_t ended_at_ms; /* 0 while the record is waiting. */
};

/* An attempt that did not succeed. */
struct attempt_row {
    uint64_t attempt;
    struct slice holder;    /* The instance's id; empty if no worker held the task. */
    uint64_t started_at_ms; /* 0 if no worker held the task. */
    uint64_t ended_at_ms;
    struct slice error_type; /* Empty means null. */
    struct slice error_message;
};

/* A lane: tasks of one agent with limited concurrency. The row exists only while the lane has an
 * unfinished task. */
struct lane_row {
    uint64_t unfinished;
    uint64_t active;
    uint64_t waiting; /* Number of tasks with PLACE_LANE. */
    uint64_t next_number;
    struct slice newest;   /* Id of the task added last, which may have ended or been removed. */
    uint64_t first_number; /* Lower bound of the place_number of all waiting tasks. */
};

struct schedule_row {
    struct slice id;
    struct slice cron;
    struct slice time_zone;
    struct slice task; /* The task template, as written by new_task_encode(). */
    bool is_paused;
    uint64_t next_at_ms; /* 0 if paused, or if the leader has yet to compute the time. */
    uint64_t last_at_ms; /* Scheduled time of the last run; 0 if there was none. */
    uint64_t revision;
    uint64_t created_at_ms;
    bool is_parked; /* The schedule was imported, and is not yet in the index of due schedules. */
};

struct retried_row {
    uint64_t retried;
    bool more;
};

/* The result of a bulk_operation. */
struct bulk_row {
    struct slice agent_id;
    enum bulk_action action;
    enum task_status status;
    uint64_t changed;
    uint64_t next; /* The object id at which to continue; 0 if no task is left. */
    /* The namespace's imported_revision. @next is valid only while that is unchanged, because an
     * import assigns new object ids. */
    uint64_t imported_revision;
};

ROW_CODEC(agent_row);
ROW_CODEC(agent_counts);
ROW_CODEC(instance_row);
ROW_CODEC(lease_row);
ROW_CODEC(task_row);
ROW_CODEC(step_row);
ROW_CODEC(lane_row);
ROW_CODEC(schedule_row);
ROW_CODEC(retried_row);
ROW_CODEC(attempt_row);
ROW_CODEC(bulk_row);

#endif
