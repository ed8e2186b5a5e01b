/* What happens later: the queue of things that become due, and the queue of things to purge.
 *
 * Both are records of the replicated state, worked off by OPERATION_MAINTAIN in bounded steps. A
 * thing that is due is absent for readers at once; the queue is how it leaves the disk. Only the
 * apply thread writes. Statuses are those of store.h. */
#ifndef HOLDFAST_STORAGE_EXPIRY_H
#define HOLDFAST_STORAGE_EXPIRY_H

#include "base/core/mutation.h"
#include "storage/kv/store.h"

/* Stored: never change or reuse a number. */
enum due_kind {
    DUE_ITEM = 1,
    DUE_SESSION = 2,
    DUE_TOMBSTONE = 3,
    DUE_IDEMPOTENCY = 4,
    DUE_TASK = 5,
    DUE_INSTANCE = 6,
    DUE_ERASURE = 7,
    DUE_TOKEN = 8,
    DUE_PARTS = 9, /* Of the task with this name (tasks/join.h). */
    DUE_IMPORT = 10,
    DUE_PARKED = 11,  /* The schedules from this name on (tasks/schedule.h). */
    DUE_CHILDREN = 12 /* Of the task with this name (tasks/steps/children.h). */
};

/* Move the entry of one thing: @old_due_ms as it was set before, @new_due_ms as it shall be; 0 for
 * none. Nothing is written when they are equal. STATUS_CORRUPT if the old entry is missing. */
MUST_USE enum status expiry_set(struct txn *txn, enum due_kind kind, uint64_t namespace_id,
                                struct slice name, uint64_t old_due_ms, uint64_t new_due_ms);

/* Add an entry for the millisecond after @now_ms, unless it exists. Maintenance deletes the entry
 * that it is working on, which may have the time @now_ms. */
MUST_USE enum status expiry_set_next(struct txn *txn, enum due_kind kind, uint64_t namespace_id,
                                     struct slice name, uint64_t now_ms);

/* Is a thing with this time of expiry (0: none) gone at @now_ms? */
static inline bool expiry_has_passed(uint64_t expires_at_ms, uint64_t now_ms)
{
    if (MUTATION(expires_early)) {
        now_ms += 50;
    }
    if (MUTATION(expires_late)) {
        now_ms -= 50;
    }
    return expires_at_ms != 0 && expires_at_ms <= now_ms;
}

struct due {
    uint64_t due_ms;
    enum due_kind kind; /* Of any number: noun_due() knows those of this program. */
    uint64_t namespace_id;
    struct slice name; /* Borrowed from the transaction, as a payload. */
};

/* The first entry of the queue. STATUS_END if there is none. */
MUST_USE enum status expiry_next(struct txn *txn, struct due *due);

/* Purge the events of @object_id with from_seq <= seq < below_seq; with from_seq 0 and below_seq
 * UINT64_MAX the session is gone and its event ids go too. event_purge() does the work. Adding the
 * same beginning again extends the range. */
MUST_USE enum status purge_add_events(struct txn *txn, uint64_t object_id, uint64_t from_seq,
                                      uint64_t below_seq);

/* Purge all that a deleted namespace held. */
MUST_USE enum status purge_add_namespace(struct txn *txn, uint64_t namespace_id);

/* Stored: never change or reuse a number. */
enum purge_kind {
    PURGE_EVENTS = 1,
    PURGE_NAMESPACE = 2,
    PURGE_HELD = 3,
    PURGE_AGENT = 4,
    PURGE_USER = 5, /* Behind PURGE_EVENTS: erasure.c relies on it. */
    PURGE_STEPS = 6,
    PURGE_ITEMS = 7
};

struct purge {
    enum purge_kind kind; /* Likewise. */
    uint64_t id;          /* Object or namespace. */
    uint64_t from_seq;
    uint64_t below_seq;
    /* With PURGE_ITEMS, the item key at which to continue. Borrows from the transaction. */
    struct slice position;
};

/* Return the tasks that a registration holds to their queues; @counts: the attempts do. */
MUST_USE enum status purge_add_held(struct txn *txn, uint64_t epoch, bool counts);
/* It is alive again. */
MUST_USE enum status purge_drop_held(struct txn *txn, uint64_t epoch);
bool purge_held_counts(const struct purge *purge);

/* Purge what is left of a deleted agent. */
MUST_USE enum status purge_add_agent(struct txn *txn, uint64_t agent);

/* Purge the steps and waits of the removed task with this object id. */
MUST_USE enum status purge_add_steps(struct txn *txn, uint64_t task);

/* Erase a user: the erasure @id, a number, of this namespace (erasure.h). */
MUST_USE enum status purge_add_user(struct txn *txn, uint64_t id, uint64_t namespace_id);

/* Purge the items of the session @object_id, from the key @position on. Those written before
 * @before_ms are deleted, and the others get the session's user (nouns/ownership/session_items.h).
 * Replaces the session's earlier entry. */
MUST_USE enum status purge_add_items(struct txn *txn, uint64_t object_id, uint64_t namespace_id,
                                     uint64_t before_ms, struct slice position);
/* Set *@has to whether the session has such an entry. For a live session, it is a transfer. */
MUST_USE enum status purge_has_items(struct txn *txn, uint64_t object_id, uint64_t namespace_id,
                                     bool *has);

/* The first entry of the queue. STATUS_END if there is none. */
MUST_USE enum status purge_next(struct txn *txn, struct purge *purge);
/* The first entry of @kind. STATUS_END. */
MUST_USE enum status purge_next_of(struct txn *txn, enum purge_kind kind, struct purge *purge);
/* The first range of events of @object_id that begins at @from_seq or later. STATUS_END. */
MUST_USE enum status purge_find_events(struct txn *txn, uint64_t object_id, uint64_t from_seq,
                                       struct purge *purge);
/* It is done. */
MUST_USE enum status purge_remove(struct txn *txn, const struct purge *purge);

#endif
