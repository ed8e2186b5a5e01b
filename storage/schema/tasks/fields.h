/* The fields of the operations on agents, instances and tasks: part of struct operation. */
#ifndef HOLDFAST_STORAGE_TASKS_FIELDS_H
#define HOLDFAST_STORAGE_TASKS_FIELDS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

/* PUT: metadata and max_running get their defaults if they are not given. PATCH: what is not given
 * stays, and metadata is a merge patch. DELETE, and RETRY of its failed tasks: the id alone. */
struct agent_operation {
    struct slice id;
    struct slice metadata; /* JSON object; empty: not given. */
    bool has_max_running;
    uint64_t max_running; /* 0: any number. */
    bool has_pause;
    uint64_t pause_ms; /* From now on; 0: none. */
    /* These need FEATURE_LEVEL_START_RATE. */
    bool has_max_starts;
    bool has_manual;
    bool is_manual;
    uint64_t max_starts_per_minute; /* 0: any number. */
};

/* REGISTER: a process begins. LEAVE: it ends, and uses only the ids and its epoch. */
struct instance_operation {
    struct slice agent_id;
    struct slice id;
    uint64_t epoch;
    uint64_t ttl_ms;
    struct slice address;  /* Empty: none. */
    struct slice metadata; /* JSON object. */
};

struct held_task {
    struct slice id;
    uint64_t epoch;
};

/* One task: PROGRESS and COMPLETE have a value; FAIL has an error; FAIL and RELEASE may have a
 * delay. CANCEL and RETRY are not asked for an epoch. */
struct task_operation {
    struct slice id;
    uint64_t epoch;
    struct slice value; /* JSON; empty: none. */
    struct slice error_type;
    struct slice error_message;
    bool is_final; /* FAIL: no further attempt. */
    bool has_delay;
    uint64_t delay_ms;
    bool is_now; /* RETRY: a queued task becomes due. Needs FEATURE_LEVEL_RETRY_NOW. */
    /* STEP has a value or an error, SUSPEND its timeout as the delay, and SIGNAL a value. */
    struct slice name;
    bool has_error;
    bool waits_for_children; /* SUSPEND. Needs FEATURE_LEVEL_CHILDREN. */
};

struct poll_operation {
    struct slice agent_id;
    struct slice instance_id;
    uint64_t epoch;
    uint32_t take;
    uint32_t n_held;
    struct held_task *held; /* Owned by who filled the struct; see command_close(). */
    uint32_t n_done;
    struct task_operation *done; /* Likewise. To be completed: id, epoch and value. */
};

/* The leases of these registrations have ended, as the leader of @term saw it. Nothing happens in
 * an entry of another term: what a leader proposes that nobody hears any more is proposed again by
 * its successor, who may have heard of the instances since. */
struct leases_operation {
    uint32_t n_epochs;
    uint64_t *epochs; /* Likewise. */
    uint64_t term;
};

/* Stored: never change or reuse a number. */
enum task_status {
    TASK_QUEUED = 0,
    TASK_RUNNING = 1,
    TASK_SUCCEEDED = 2,
    TASK_FAILED = 3,
    TASK_CANCELLED = 4,
    TASK_STATUSES
};

/* Stored: never change or reuse a number. */
enum bulk_action { BULK_RETRY = 0, BULK_CANCEL = 1, BULK_PURGE = 2, BULK_ACTIONS };

/* One step of an action on the tasks of an agent that have one status. */
struct bulk_operation {
    struct slice agent_id;
    enum bulk_action action;
    enum task_status status; /* RETRY: failed. CANCEL: queued. PURGE: one of the three ends. */
    bool has_type;
    struct slice type;     /* CANCEL: of the task; else of its error. Empty: those without one. */
    uint64_t max_revision; /* Tasks that changed later are left alone. */
    uint64_t from;         /* The object id at which to continue. */
    uint64_t imported_revision; /* With @from: what the namespace had when that id was given. */
};

/* If the task's lane has an unfinished one. Stored in the log: never change or reuse a number. */
enum when_busy {
    WHEN_BUSY_QUEUE = 0,
    WHEN_BUSY_REPLACE = 1,
    WHEN_BUSY_INTERRUPT = 2,
    WHEN_BUSY_REJECT = 3,
    WHEN_BUSY_KINDS
};

/* For what a client leaves out. */
#define TASK_DEFAULT_ATTEMPTS     3u
#define TASK_DEFAULT_BACKOFF_MS   1000u
#define TASK_DEFAULT_RETENTION_MS (24ull * 3600 * 1000)

struct new_task {
    struct slice id;
    struct slice agent_id;
    struct slice type;       /* Empty: null, as in the next four. */
    struct slice session_id; /* What it is found by. */
    struct slice user_id;
    struct slice lane;
    struct slice blocks;
    struct slice payload; /* JSON. */
    enum when_busy when_busy;
    uint64_t parallel;
    uint64_t priority;
    uint64_t delay_ms;
    uint64_t run_at_ms; /* Not before either of the two. */
    uint64_t max_attempts;
    uint64_t backoff_ms;
    uint64_t timeout_ms; /* 0: none. */
    uint64_t retention_ms;
    uint64_t max_backoff_ms; /* 0: not given. Needs FEATURE_LEVEL_LONG_BACKOFF. */
    struct slice parent;     /* Empty: null. Needs FEATURE_LEVEL_CHILDREN. */
};

/* One task as a value by itself. Borrows from @bytes. STATUS_CORRUPT, STATUS_UNSUPPORTED. */
void new_task_encode(const struct new_task *task, struct buffer *buffer);
MUST_USE enum status new_task_decode(struct slice bytes, struct new_task *task);

struct tasks_operation {
    uint32_t n_tasks;
    struct new_task *tasks; /* Owned by who filled the struct; see command_close(). */
};

/* An instance takes a session, or gives it back: that uses the ids and the epoch only. */
struct claim_operation {
    struct slice session_id;
    struct slice agent_id;
    struct slice instance_id;
    uint64_t holder_epoch; /* Of its registration. */
    bool has_takeover;     /* Also from another that is alive, if the session has this epoch: */
    uint64_t takeover;
    uint64_t epoch;
};

/* PUT: what is not given gets its default. PATCH: it stays. DELETE: the id alone. */
struct schedule_operation {
    struct slice id;
    struct slice cron;      /* base/os/cron.h; empty: not given. */
    struct slice time_zone; /* Likewise. */
    bool has_paused;
    bool is_paused;
    struct slice task; /* What new_task_encode() gives; its id means nothing. Empty: not given. */
};

/* The time of a schedule has come, or is to be found out. Only done if it still waits for @was_ms.
 */
struct schedule_run {
    uint64_t namespace_id;
    struct slice id;
    uint64_t was_ms; /* 0: its next time was not known. */
    uint64_t run_ms; /* Create the task of this time; 0: none. */
    uint64_t next_ms;
};

struct runs_operation {
    uint32_t n_runs;
    struct schedule_run *runs; /* Owned by who filled the struct; see command_close(). */
};

#endif
