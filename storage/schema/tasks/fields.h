/* The fields of the operations on agents, instances and tasks: part of struct operation. */
#ifndef HOLDFAST_STORAGE_TASKS_FIELDS_H
#define HOLDFAST_STORAGE_TASKS_FIELDS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

/* PUT resets an omitted metadata or max_running to its default. PATCH leaves omitted fields
 * unchanged, and metadata is a merge patch. DELETE and RETRY (of all failed tasks) use only id. */
struct agent_operation {
    struct slice id;
    struct slice metadata; /* JSON object; empty if omitted. */
    bool has_max_running;
    uint64_t max_running; /* 0 means unlimited. */
    bool has_pause;
    uint64_t pause_ms; /* Pause for this long from now; 0 resumes the agent. */
    bool has_max_starts;
    bool has_manual;
    bool is_manual;
    uint64_t max_starts_per_minute; /* 0 means unlimited. */
};

/* REGISTER announces a new worker process. LEAVE unregisters it, using only the ids and epoch. */
struct instance_operation {
    struct slice agent_id;
    struct slice id;
    uint64_t epoch;
    uint64_t ttl_ms;
    struct slice address;  /* May be empty. */
    struct slice metadata; /* JSON object. */
};

struct held_task {
    struct slice id;
    uint64_t epoch;
};

/* An operation on one task. PROGRESS and COMPLETE carry a value, and FAIL carries an error. FAIL
 * and RELEASE may carry a delay. CANCEL and RETRY need no epoch. */
struct task_operation {
    struct slice id;
    uint64_t epoch;
    struct slice value; /* JSON; empty if there is no value. */
    struct slice error_type;
    struct slice error_message;
    bool is_final; /* FAIL: do not retry the task. */
    bool has_delay;
    uint64_t delay_ms;
    bool is_now; /* RETRY: make a queued task due now. */
    /* @name identifies the step or wait for STEP, SUSPEND and SIGNAL. STEP also carries a value
     * or an error, SUSPEND its timeout in @delay_ms, and SIGNAL a value. */
    struct slice name;
    bool has_error;
    bool waits_for_children; /* Only SUSPEND uses this flag. */
};

struct poll_operation {
    struct slice agent_id;
    struct slice instance_id;
    uint64_t epoch;
    uint32_t take;
    uint32_t n_held;
    /* Freed by command_close() if the command was decoded, otherwise by the code that built it. */
    struct held_task *held;
    uint32_t n_done;
    struct task_operation *done; /* Tasks to complete (id, epoch, value). Freed like @held. */
};

/* Ends the leases with these instance epochs, which the leader of @term found expired. The
 * operation has no effect in a log entry of another term. It may have been resubmitted to a new
 * leader, and that leader may have received renewals of these leases. */
struct leases_operation {
    uint32_t n_epochs;
    /* Freed by command_close() if the command was decoded, otherwise by the code that built it. */
    uint64_t *epochs;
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

/* One bounded batch of a bulk action on an agent's tasks that have the given status. */
struct bulk_operation {
    struct slice agent_id;
    enum bulk_action action;
    enum task_status status; /* RETRY: failed. CANCEL: queued. PURGE: any final status. */
    bool has_type;
    struct slice type;     /* Task type for CANCEL, otherwise error type. Empty matches null. */
    uint64_t max_revision; /* Tasks that changed after this revision are skipped. */
    uint64_t from;         /* The object id at which to continue. */
    /* The namespace's imported_revision when @from was issued. If it has changed, @from is
     * rejected, because an import assigns new object ids. */
    uint64_t imported_revision;
};

/* What to do with a new task if its lane has an unfinished task. Stored in the log: never change
 * or reuse a number. */
enum when_busy {
    WHEN_BUSY_QUEUE = 0,
    WHEN_BUSY_REPLACE = 1,
    WHEN_BUSY_INTERRUPT = 2,
    WHEN_BUSY_REJECT = 3,
    WHEN_BUSY_KINDS
};

/* Defaults for fields that a client omits. */
#define TASK_DEFAULT_ATTEMPTS     3u
#define TASK_DEFAULT_BACKOFF_MS   1000u
#define TASK_DEFAULT_RETENTION_MS (24ull * 3600 * 1000)

struct new_task {
    struct slice id;
    struct slice agent_id;
    struct slice type;       /* Empty means null, here and in the next four fields. */
    struct slice session_id; /* The task's session, by which tasks can be listed. */
    struct slice user_id;
    struct slice lane;
    struct slice blocks;
    struct slice payload; /* JSON. */
    enum when_busy when_busy;
    uint64_t parallel;
    uint64_t priority;
    uint64_t delay_ms;
    uint64_t run_at_ms; /* Earliest start. If delay_ms is also set, the later time applies. */
    uint64_t max_attempts;
    uint64_t backoff_ms;
    uint64_t timeout_ms; /* 0 if there is no timeout. */
    uint64_t retention_ms;
    uint64_t max_backoff_ms; /* 0 if omitted. */
    struct slice parent;     /* Empty means null. */
};

/* Encode or decode a single task. The decoded task borrows from @bytes. Decoding can fail with
 * STATUS_CORRUPT or STATUS_UNSUPPORTED. */
void new_task_encode(const struct new_task *task, struct buffer *buffer);
MUST_USE enum status new_task_decode(struct slice bytes, struct new_task *task);

struct tasks_operation {
    uint32_t n_tasks;
    /* Freed by command_close() if the command was decoded, otherwise by the code that built it. */
    struct new_task *tasks;
};

/* An instance claims a session, or releases it. RELEASE uses only session_id and epoch. */
struct claim_operation {
    struct slice session_id;
    struct slice agent_id;
    struct slice instance_id;
    uint64_t holder_epoch; /* The epoch of the claiming instance's registration. */
    /* Take the session even from a live owner, provided that the session's epoch is @takeover. */
    bool has_takeover;
    uint64_t takeover;
    uint64_t epoch;
};

/* PUT resets omitted fields to their defaults, except that a paused schedule stays paused
 * (FEATURE_LEVEL_KEPT_PAUSE). PATCH leaves omitted fields unchanged. DELETE uses only id. */
struct schedule_operation {
    struct slice id;
    struct slice cron;      /* Cron expression (base/os/cron.h); empty if omitted. */
    struct slice time_zone; /* Empty if omitted. */
    bool has_paused;
    bool is_paused;
    /* The task template, encoded by new_task_encode(); empty if omitted. Its id is ignored. */
    struct slice task;
};

/* Sets a schedule's next run time, and creates its task if a run is due. Has no effect unless
 * the schedule's next_at_ms still equals @was_ms. */
struct schedule_run {
    uint64_t namespace_id;
    struct slice id;
    uint64_t was_ms; /* 0 if the next run time had not been computed yet. */
    uint64_t run_ms; /* Scheduled time of the task to create; 0 creates no task. */
    uint64_t next_ms;
};

struct runs_operation {
    uint32_t n_runs;
    /* Freed by command_close() if the command was decoded, otherwise by the code that built it. */
    struct schedule_run *runs;
};

#endif
