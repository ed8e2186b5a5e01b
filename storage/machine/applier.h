/* The apply thread: executes committed entries in order; and the flush thread, which makes the
 * state durable behind it, and scrubs it (scrub.h).
 *
 * Results leave, and reads see them, as soon as an entry is executed, as the log is durable. The
 * state follows: what was executed is flushed to LMDB by a thread of its own while execution goes
 * on. Under load a flush should be rare: it writes every page that was touched since the one
 * before, and the more is flushed at once, the more commands share a page. Entries that wait are
 * bounded by the consensus thread, which asks applier_queued_bytes() before it takes more from the
 * leader. */
#ifndef HOLDFAST_STORAGE_APPLIER_H
#define HOLDFAST_STORAGE_APPLIER_H

#include "base/core/budget.h"
#include "base/core/buffer.h"
#include "base/os/mailbox.h"
#include "storage/machine/journal.h"
#include "storage/machine/machine.h"
#include "storage/machine/maintenance_meter.h"

struct applier;
struct rates;

enum applied_kind {
    APPLIED_ENTRY,   /* Execute the entry. */
    APPLIED_SKIP,    /* Entries up to index are not the state's business. */
    APPLIED_DURABLE, /* Flush, so that the state survives a power cut through index. */
};

/* Work for the apply thread. Made by the consensus thread, given back by on_done(). */
struct applied {
    struct link link; /* Private. */
    enum applied_kind kind;
    uint64_t index;
    uint64_t term;
    uint64_t stored;     /* The highest index in this node's own log on disk. */
    bool may_wait;       /* APPLIED_DURABLE: a flush that is due within seconds will do. */
    struct buffer entry; /* Owned; APPLIED_ENTRY only. */
    /* Filled in: what is executed now, which is more if this was executed before, and the hash of
     * the state (txn_state_hash()). 0: not known. */
    uint64_t state_index;
    uint64_t state_hash[2];
    uint64_t state_time_ms;
    bool is_dropped; /* Filled in: the applier has failed, so this is only to be released. */
    /* Filled in for APPLIED_ENTRY. */
    uint64_t revision_before;
    struct maintenance_report maintenance;
    void *data; /* The consensus thread's. */
    /* Set by another owner: the apply thread calls this instead of the callbacks of the options. */
    void (*on_done)(struct applied *work);
};

struct applier_options {
    struct store *store;
    unsigned feature_level;    /* That the program knows (feature.h). */
    uint64_t scrub_interval_s; /* 0: never. */
    struct journal *journal;   /* Of what is executed, the caller's; NULL: none. */
    struct rates *rates;       /* Likewise: counts what is executed. */
    struct budget budget;      /* Sizes the memtable; all zeros: the limits of limits.h. */
    /* Flush thread, before each flush, which may leave only @left_bytes of disk space. May be NULL.
     */
    struct {
        void (*call)(void *data, uint64_t left_bytes);
        void *data;
    } make_room;
    void *data;
    /* Apply thread: the result of one command, borrowed during the call. */
    void (*on_result)(void *data, struct applied *work, uint32_t bundle, uint32_t command,
                      struct slice result);
    /* Apply thread: the work was executed (and is visible), or is durable; the callee owns it
     * again. Work after an APPLIED_DURABLE is not held up by it, and may be done before. */
    void (*on_done)(void *data, struct applied *work);
    /* Apply or flush thread, once: the state cannot go on; the process must stop. */
    void (*on_failure)(void *data, const struct error *error);
};

/* Opens the machine and starts the threads. */
MUST_USE enum status applier_open(const struct applier_options *options, struct applier **applier,
                                  struct error *error);

/* Any thread: queue work, in order. */
void applier_push(struct applier *applier, struct applied *work);
size_t applier_queued_bytes(const struct applier *applier);
/* Any thread: on_failure() was called, so no work is given back before applier_close(). */
bool applier_has_failed(const struct applier *applier);

/* Any thread: what readers can see. */
struct applier_visible {
    uint64_t index;
    uint64_t revision;
    uint64_t time_ms;
};
void applier_visible(const struct applier *applier, struct applier_visible *visible);

/* When the next expiry or purge is due: see machine_next_due(). As of the last execution. */
uint64_t applier_next_due_ms(const struct applier *applier);

/* Wait until readers can see @index, @revision and a state of @time_ms (each may be 0). Posts
 * @message to @home when it is so. */
struct visibility_wait {
    struct message message; /* Its deliver() is set by the caller. */
    struct mailbox *home;
    uint64_t index;
    uint64_t revision;
    uint64_t time_ms; /* The cluster's. */
    /* Private. */
    struct link link;
};
/* True if it is visible already: nothing is posted. */
bool applier_wait_visible(struct applier *applier, struct visibility_wait *wait);
/* Forget a wait that gave up. True if it was still waiting; false if its message is on its way. */
bool applier_wait_cancel(struct applier *applier, struct visibility_wait *wait);

struct applier_statistics {
    uint64_t entries;
    uint64_t commands;
    uint64_t tasks_ended[TASK_STATUSES];
    uint64_t outage_waits;
    uint64_t flushes;
    uint64_t flush_nanoseconds; /* Sum of the time that flushes took. */
    uint64_t scrubs;            /* Completed; of the last one: */
    uint64_t scrub_records;
    uint64_t scrub_nanoseconds;
    uint64_t scrub_age_nanoseconds; /* Since it ended, or since the start. */
    uint64_t scrub_progress_records; /* Read by the running one. */
    uint64_t queued_entries;
    uint64_t queued_bytes;
    uint64_t executed_index;
};
void applier_statistics(const struct applier *applier, struct applier_statistics *statistics);

/* Finish what is queued, flush, end the threads. */
void applier_close(struct applier *applier);

#endif
