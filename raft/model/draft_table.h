/* The in-memory table of drafts. A draft holds the parts of an event that is still being written,
 * for clients that stream its session. It expires DRAFT_LIFE_MS after its last part.
 *
 * A draft is "finished" once its event was appended, its writer has stopped, or its session is
 * gone. A full table evicts finished drafts first, then the least recently changed live ones. Only
 * the replicated state shows which drafts have finished, so a listener finds them with
 * draft_table_sweep(). Until then, the table may exceed its limit by up to a quarter instead of
 * evicting a live draft.
 *
 * The consensus thread writes (drafts.h); any thread reads. */
#ifndef HOLDFAST_RAFT_DRAFT_TABLE_H
#define HOLDFAST_RAFT_DRAFT_TABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/slice.h"
#include "base/os/mailbox.h"

#define DRAFT_LIFE_MS (5u * 60 * 1000)

struct draft_key {
    uint64_t namespace_id;
    uint64_t object_id; /* Distinguishes the session from a re-created one with the same id. */
    struct slice session_id;
    struct slice id; /* The id that the finished event will have. */
};

/* The task attempt that writes a draft, from the Task-Epoch header. Streams stop showing the
 * draft once that attempt has ended. */
struct draft_writer {
    struct slice task_id; /* Empty if no task writes the draft. */
    uint64_t epoch;
    uint64_t revision; /* A state revision at which the attempt was still running. */
};

struct draft {
    struct draft_key key;
    struct draft_writer writer;
    uint64_t version;    /* Within one version, parts are only appended, never replaced. */
    uint32_t n_parts;    /* 0 if the draft has expired, or was evicted or withdrawn. */
    uint64_t changed_ms; /* Monotonic time of the last change. */
    uint64_t change;     /* Table-wide sequence number of the last change. */
    struct slice parts;  /* Each part is compact JSON, terminated by a line feed. */
};

/* Return the number of parts in @parts. */
uint32_t draft_count(struct slice parts);
/* Return the size in bytes of the first @n parts in @parts. */
size_t draft_size(struct slice parts, uint32_t n);

struct draft_table;

struct draft_table *draft_table_open(size_t most_bytes);
void draft_table_close(struct draft_table *table);

/* --- For the consensus thread only --- */

/* Look up @key. The slices in @draft are valid until the table next changes. If there is no such
 * draft, returns false and sets @draft to one without parts. */
bool draft_table_find(const struct draft_table *table, const struct draft_key *key,
                      struct draft *draft);
/* Replace the draft's parts from index @from on with @parts. @from must not exceed the current
 * number of parts. The writer is replaced only if @writer names a task or @from is 0. */
void draft_table_write(struct draft_table *table, const struct draft_key *key,
                       const struct draft_writer *writer, uint64_t version, uint32_t from,
                       struct slice parts, uint64_t changed_ms);
/* Notify the listeners of all writes so far. This is separate from draft_table_write(), because
 * a wake-up costs more than a write. */
void draft_table_notify(struct draft_table *table);
void draft_table_expire(struct draft_table *table, uint64_t now_ms);

typedef void (*draft_cb)(void *data, const struct draft *draft);
/* Call @cb for every draft, the least recently changed first. */
void draft_table_walk(const struct draft_table *table, draft_cb cb, void *data);

/* --- For any thread --- */

/* How far a client has read the drafts of one session. Zero it to start before all drafts. */
struct draft_position {
    uint64_t seen; /* The sequence number of the last change handled. */
    /* Set if a draft of any session was removed before the reader saw its last change. The
     * reader clears this flag. */
    bool has_missed;
};

/* Call @cb for each draft in the session of @key that changed after @position, in change order.
 * If @cb returns true, @position moves past that draft; otherwise the call stops and returns false.
 * @cb must not block or use the table. */
typedef bool (*draft_follow_cb)(void *data, const struct draft *draft);
bool draft_table_follow(struct draft_table *table, const struct draft_key *key,
                        struct draft_position *position, draft_follow_cb cb, void *data);

/* True if the draft is in the table, even if it has no parts. */
bool draft_table_has(struct draft_table *table, const struct draft_key *key);

/* Make draft_table_follow() skip the draft until it changes again. For drafts whose event was
 * appended or whose writer has stopped. Does nothing if the draft has changed since @change. */
void draft_table_hide(struct draft_table *table, const struct draft_key *key, uint64_t change);

/* A subscriber that receives @message in the mailbox @home when drafts have changed. */
struct draft_listener {
    struct message message; /* The owner sets deliver(), which must call draft_table_news(). */
    struct mailbox *home;
    /* Private. */
    struct link link;
    bool is_posted;
    uint64_t seen;
};
void draft_table_listen(struct draft_table *table, struct draft_listener *listener);
/* Unregister @listener. Its message may still be pending in the mailbox afterwards. */
void draft_table_ignore(struct draft_table *table, struct draft_listener *listener);
/* Call @cb for each draft that changed since the last call. @cb must not block or use the table. */
void draft_table_news(struct draft_table *table, struct draft_listener *listener, draft_cb cb,
                      void *data);

/* Find finished drafts. One of the listeners calls this after each draft_table_news(). If the
 * table has grown enough, a batch of drafts is checked with @is_finished, during which the table is
 * unlocked. If more remain, the listeners are notified again, which leads to the next call. */
typedef bool (*draft_finished_cb)(void *data, const struct draft_key *key,
                                  const struct draft_writer *writer);
void draft_table_sweep(struct draft_table *table, draft_finished_cb is_finished, void *data);

#endif
