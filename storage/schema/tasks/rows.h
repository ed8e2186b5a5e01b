/* The rows of agents, instances and tasks: see storage/schema/rows.h and row_format.h. */
#ifndef HOLDFAST_STORAGE_TASKS_ROWS_H
#define HOLDFAST_STORAGE_TASKS_ROWS_H

#include "storage/schema/rows.h"

struct agent_row {
    struct slice id;
    uint64_t object_id; /* Never used twice. */
    struct slice metadata;
    uint64_t max_running;     /* 0: null. */
    uint64_t paused_until_ms; /* 0: null. */
    uint64_t revision;
    uint64_t created_at_ms;
    uint64_t max_starts_per_minute; /* 0: null. */
    bool is_manual;                 /* Its tasks are for people, so long waits are normal. */
};

/* Apart from the row, as each step of a task changes them. */
struct agent_counts {
    uint64_t instances; /* That are alive. */
    uint64_t tasks;     /* That are stored, ended ones too. */
    uint64_t queued;
    uint64_t running;
    /* That are stored. Below FEATURE_LEVEL_AGENT_COUNTS they only grow: agent_correct_counts(). */
    uint64_t succeeded;
    uint64_t failed;
    uint64_t cancelled;
    /* No task that is ready has a lower place_number. So nobody who looks for the first one passes
     * by all that were taken, which leave marks until the state is flushed. */
    uint64_t ready_from;
    uint64_t left_at_ms;        /* When the last instance that was alive ended; 0: none has. */
    uint64_t last_failed_at_ms; /* When a task last got the status "failed"; 0: null. */
    /* The time slot that the last start under max_starts_per_minute used (agent.c); 0: none. */
    uint64_t start_slot_us;
};

struct instance_row {
    struct slice id;
    struct slice agent_id;
    uint64_t epoch;
    uint64_t ttl_ms;
    struct slice address; /* Empty: null. */
    struct slice metadata;
    uint64_t created_at_ms;
    uint64_t forget_at_ms; /* 0: its lease has not ended. */
};

/* A registration whose lease has not ended; found by its epoch. */
struct lease_row {
    uint64_t namespace_id;
    struct slice agent_id;
    struct slice instance_id;
    uint64_t ttl_ms;
};

/* Where a queued task stands. Stored: never change or reuse a number. */
enum task_place {
    PLACE_NONE = 0, /* It waits for a time or another task; or is not queued. */
    PLACE_LANE = 1, /* Behind others of its lane. */
    PLACE_READY = 2,
    TASK_PLACES
};

struct task_row {
    struct slice id;
    uint64_t object_id; /* Never used twice; rises with creation. */
    struct slice agent_id;
    uint64_t agent_object_id;
    struct slice type; /* Empty: null, as in the next four. */
    struct slice session_id;
    struct slice user_id;
    struct slice lane;
    struct slice blocks; /* The task that waits for this one. */
    uint64_t parallel;
    uint64_t blocked_by; /* Tasks that it waits for. */
    uint64_t priority;
    enum task_status status;
    uint64_t attempt;
    uint64_t max_attempts;
    uint64_t backoff_ms;
    uint64_t max_backoff_ms; /* 0: null. */
    uint64_t timeout_ms;     /* 0: null. */
    uint64_t retention_ms;
    uint64_t epoch;           /* 0: no worker has had it. */
    struct slice holder;      /* The instance's id; empty: null. */
    uint64_t holder_epoch;    /* Its registration. */
    uint64_t cancelled_at_ms; /* When its worker was asked to end it; 0: it was not. */
    struct slice error_type;  /* Empty: null. */
    struct slice error_message;
    uint64_t run_at_ms;
    uint64_t created_at_ms;
    uint64_t started_at_ms; /* Of the last attempt; 0: null. */
    uint64_t ended_at_ms;   /* 0: null. */
    uint64_t revision;
    uint64_t payload_bytes; /* Of the documents that are stored apart; 0: null. */
    uint64_t progress_bytes;
    uint64_t result_bytes;
    uint64_t attempts_bytes;
    /* If its last changes were side effects of actions on many tasks, such as moving up in its
     * lane: its revision before them. Else 0. */
    uint64_t revision_before_bulk;
    bool has_earlier_parts; /* An import brought parts or children before the task itself. */
    /* Where it stands. All records by which it is found follow from these (task.c). */
    bool is_active; /* It has one of its lane's places, from its turn to its end. */
    bool was_ended; /* The task that it blocks was told. */
    enum task_place place;
    uint64_t place_number; /* What it is sorted by there. */
    uint64_t due_ms;       /* The next time at which something happens to it; 0: none. */
    uint64_t steps;        /* Its records of steps and waits. */
    uint64_t step_bytes;
    struct slice suspended_on; /* The wait that it is queued for; empty: null. */
    struct slice parent;       /* Empty: null. */
    uint64_t children;         /* Those that are unfinished. */
    bool is_parent;            /* It has or had children. */
    bool waits_for_children;   /* It is suspended, and becomes due when the last child ends. */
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

/* Their names. Both end with NULL. */
extern const char *const step_kinds[STEP_KINDS + 1];
extern const char *const step_statuses[STEP_STATUSES + 1];

/* A step or a wait of a task. Only one that is waiting changes. */
struct step_row {
    enum step_kind kind;
    enum step_status status;
    struct slice name;
    uint64_t seq;       /* From 1, in the order of creation. */
    struct slice value; /* JSON; empty: null. */
    struct slice error_type;
    struct slice error_message;
    uint64_t until_ms; /* The deadline of a wait; 0: null. */
    uint64_t created_at_ms;
    uint64_t ended_at_ms; /* 0: null. */
};

/* An attempt that did not succeed. */
struct attempt_row {
    uint64_t attempt;
    struct slice holder;    /* The instance's id; empty: no worker had the task. */
    uint64_t started_at_ms; /* 0: likewise. */
    uint64_t ended_at_ms;
    struct slice error_type; /* Empty: null. */
    struct slice error_message;
};

/* Of the tasks of one agent that must not run side by side; there while one of them is unfinished.
 */
struct lane_row {
    uint64_t unfinished;
    uint64_t active;
    uint64_t waiting; /* With PLACE_LANE. */
    uint64_t next_number;
    struct slice newest;   /* The task that was created last. */
    uint64_t first_number; /* None that waits has a lower place_number. */
};

struct schedule_row {
    struct slice id;
    struct slice cron;
    struct slice time_zone;
    struct slice task; /* As in struct schedule_operation. */
    bool is_paused;
    uint64_t next_at_ms; /* 0: it is paused, or the leader is to find it out. */
    uint64_t last_at_ms; /* The last time for which it created a task; 0: none. */
    uint64_t revision;
    uint64_t created_at_ms;
    bool is_parked; /* It was imported, and is not yet among those that are due. */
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
    uint64_t next;              /* The object id at which to continue; 0: no task is left. */
    uint64_t imported_revision; /* Of the namespace: an import gives tasks other object ids. */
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
