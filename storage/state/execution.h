/* What the execution of one operation sees and may change.
 *
 * The machine makes one per command and calls the noun's execute function per operation; the noun
 * validates first and writes last, so that a refused single operation leaves nothing behind (a
 * transaction is undone as a whole by the machine). Only the apply thread. */
#ifndef HOLDFAST_STORAGE_EXECUTION_H
#define HOLDFAST_STORAGE_EXECUTION_H

#include "storage/schema/command.h"
#include "storage/schema/result.h"
#include "storage/schema/rows.h"
#include "storage/kv/store.h"
#include "storage/schema/tasks/rows.h"

/* Stored: never change or reuse a number. */
enum change_action {
    CHANGE_PUT = 0,
    CHANGE_DELETE = 1,
    CHANGE_TOUCH = 2,
    CHANGE_APPEND = 3,
    CHANGE_TRIM = 4,
    CHANGE_IMPORT = 5 /* Of a session or its events: an import has replaced the whole log. */
};
/* Stored: never change or reuse a number. */
enum change_resource {
    RESOURCE_ITEM = 0,
    RESOURCE_SESSION = 1,
    RESOURCE_EVENTS = 2,
    RESOURCE_NAMESPACE = 3,
    RESOURCE_AGENT = 4,
    RESOURCE_INSTANCE = 5, /* By AGENT/INSTANCE. */
    RESOURCE_TASK = 6,
    RESOURCE_SCHEDULE = 7
};

/* The counts of the agent that was used last. They change with most commands on tasks, and are
 * written once for all that are committed together. */
struct agent_tally {
    uint64_t agent; /* Object id; 0: none. */
    struct agent_counts counts;
    struct agent_counts stored; /* To see whether they changed. */
};

/* The list of held tasks that the current command has changed last (storage/tasks/held.h). */
struct held_copy {
    bool is_in_command; /* Otherwise each change is written at once. */
    uint64_t epoch;     /* Of the registration; 0: there is no copy. */
    uint64_t namespace_id;
    bool is_stored; /* The list has a record. */
    struct buffer ids;
    size_t start; /* The bytes of @ids before it are unused. */
};

/* Small commands can read and write large values, and all that an entry writes stays in memory
 * until its end. So execution counts the work of an entry: the items that it reads and writes, the
 * states of sessions that it merges, the events that it decompresses, its results, and a fixed
 * amount for each change. Beyond EXECUTION_WORK_BYTES, the remaining commands of clients are not
 * executed but get OUTCOME_DEFERRED, and their nodes send them again. All nodes must count alike: a
 * change to what is counted needs a feature level. */
#define EXECUTION_WORK_BYTES   (32u << 20)
#define EXECUTION_CHANGE_BYTES 1024u

/* An attempt of @task in the namespace @ns ends because its worker is lost. Both are borrowed. */
typedef void (*worker_lost_cb)(void *data, struct slice ns, const struct task_row *task);

struct execution {
    struct txn *txn;
    uint64_t now_ms;        /* The entry's time. */
    uint64_t term;          /* In which it was proposed. */
    unsigned feature_level; /* The cluster's, before the entry. */
    uint64_t revision;      /* That this command makes if it takes one: the last plus one. */
    bool took_revision;
    uint64_t first_skipped; /* The revision before execution_jump(); 0: there was no jump. */
    bool in_transaction; /* The command is one; set by the machine. */
    bool in_bulk;        /* An action on many tasks is being executed (storage/tasks/bulk.c). */
    struct slice caller; /* That of the command; set by the machine. */
    bool has_no_room_for_answer; /* See quota_check.h; set by the machine. */
    /* Event numbers are above it: the cluster before a restore may have given out those up to it.
     */
    uint64_t numbers_above;

    /* The namespace of the command; id 0 for namespace operations. See execution_enter(), which
     * also saves the counters. */
    struct namespace_row ns;
    struct namespace_counters counters;
    struct agent_tally tally; /* See storage/tasks/agent.h. */
    struct held_copy held;

    /* Where a row for the result is encoded: operation_result.row borrows from it. Cleared by the
     * machine before each operation. */
    struct buffer row;
    struct buffer scratch; /* For the noun, within one call. */
    struct buffer changes; /* Encoded change records of this command. */
    uint32_t n_changes;
    size_t written_bytes;                /* Of items, by this command. */
    uint64_t work_bytes;                 /* Of this entry, also by commands that were undone. */
    uint64_t tasks_ended[TASK_STATUSES]; /* Since the machine was opened, by how they ended. */
    uint64_t outage_waits;               /* See machine_outage_waits(). */
    worker_lost_cb on_worker_lost;       /* Or NULL. It has no effect on the state. */
    void *on_worker_lost_data;

    /* Private. */
    struct buffer ns_record;                   /* What @ns borrows from. */
    struct namespace_counters stored_counters; /* To see whether @counters changed. */
    /* Until the revision is @drop_until, it pushes out of the change log the record that is
     * @drop_distance before it. Computed from the state (change.c). */
    uint64_t drop_distance;
    uint64_t drop_until;
};

/* Make @ns and @counters those of the namespace @name (or @id). The last one is remembered, as most
 * commands go where the one before went. STATUS_NOT_FOUND leaves none. */
MUST_USE enum status execution_enter(struct execution *execution, struct slice name);
MUST_USE enum status execution_enter_id(struct execution *execution, uint64_t id);
/* Write the tally if it changed. */
MUST_USE enum status execution_save_tally(struct execution *execution);
/* Write @counts as those of the agent with this object id. */
MUST_USE enum status execution_write_agent_counts(struct execution *execution, uint64_t agent,
                                                  const struct agent_counts *counts);
/* Write the counters and the tally if they changed. */
MUST_USE enum status execution_save_counters(struct execution *execution);
/* Save, and forget the namespace. */
MUST_USE enum status execution_leave(struct execution *execution);
/* Forget it without saving: what was counted is undone. */
void execution_forget(struct execution *execution);
/* Release the buffers; forgets without saving. */
void execution_close(struct execution *execution);

/* The command makes its revision, and this is one thing that it changed. @agent_id and @user_id may
 * be empty; they are what watchers filter by. */
void execution_note_change(struct execution *execution, enum change_resource resource,
                           enum change_action action, struct slice name, struct slice agent_id,
                           struct slice user_id);

/* Make the command's revision the entry's time in steps (origin_time_steps()), if that is higher.
 * To be called before execution->revision is used. Without effect if the command is refused or
 * takes no revision. */
void execution_jump(struct execution *execution);

/* @epoch as it counts in this cluster: 0 if it is from before a restore, as nobody holds anything
 * that he held there. */
static inline uint64_t execution_current_epoch(const struct execution *execution, uint64_t epoch)
{
    return epoch > execution->numbers_above ? epoch : 0;
}

/* preconditions_match() for the operations that check nothing below FEATURE_LEVEL_ALL_CONDITIONS. */
bool execution_matches(const struct execution *execution, const struct operation *operation,
                       uint64_t revision, struct operation_result *result);

/* Declares the function that executes a row of OPERATION_LIST. It fills @result (zeroed by the
 * machine) and returns STATUS_OK also for a refusal; any other status (STATUS_CORRUPT, STATUS_IO,
 * STATUS_DISK_FULL) stops the process. */
#define EXECUTION_DECLARE(number, name, level, scope, growth, body, execute)                       \
    MUST_USE enum status execute(struct execution *execution, const struct operation *operation,   \
                                 struct operation_result *result);

#endif
