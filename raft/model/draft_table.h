/* Drafts: the parts of events that are still being written, for the followers of their sessions.
 * They are kept only in memory, for DRAFT_LIFE_MS after their last part.
 *
 * A full table evicts finished drafts first, and then the live ones that changed longest ago. Only
 * the state tells which have finished, so a listener finds them with draft_table_sweep(). Until it
 * has, the table may exceed its limit by up to a quarter instead of evicting a live draft.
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
    uint64_t object_id; /* Of the session: one that is created anew has other drafts. */
    struct slice session_id;
    struct slice id; /* That the event will have. */
};

/* The attempt that writes a draft, from Task-Epoch. Followers do not show the draft after it. */
struct draft_writer {
    struct slice task_id; /* Empty: there is none. */
    uint64_t epoch;
    uint64_t revision; /* Of a state in which the attempt was going on. */
};

struct draft {
    struct draft_key key;
    struct draft_writer writer;
    uint64_t version;    /* Grows when parts were replaced; else there are only more. */
    uint32_t n_parts;    /* 0: it was dropped, or taken back. */
    uint64_t changed_ms; /* Monotonic. */
    uint64_t change;     /* The number of its last change, among all of this table. */
    struct slice parts;  /* Compact JSON; a line feed ends each. */
};

/* How many parts @parts has. */
uint32_t draft_count(struct slice parts);
/* The bytes of the first @n of @parts. */
size_t draft_size(struct slice parts, uint32_t n);

struct draft_table;

struct draft_table *draft_table_open(size_t most_bytes);
void draft_table_close(struct draft_table *table);

/* --- The consensus thread --- */

/* What is borrowed holds until the next change. False: there is no such draft; @draft has none of
 * its parts then. */
bool draft_table_find(const struct draft_table *table, const struct draft_key *key,
                      struct draft *draft);
/* Replace the parts from number @from on, of which there are that many. Without a
 * task in @writer, the draft keeps its writer unless @from is 0. */
void draft_table_write(struct draft_table *table, const struct draft_key *key,
                       const struct draft_writer *writer, uint64_t version, uint32_t from,
                       struct slice parts, uint64_t changed_ms);
/* Tell the listeners of all writes so far. Waking them for each one would cost more than the write.
 */
void draft_table_notify(struct draft_table *table);
void draft_table_expire(struct draft_table *table, uint64_t now_ms);

typedef void (*draft_cb)(void *data, const struct draft *draft);
/* All of them, the one that changed last at the end. */
void draft_table_walk(const struct draft_table *table, draft_cb cb, void *data);

/* --- Any thread --- */

/* How far a follower of one session has read. Zeroed, it is before all drafts. */
struct draft_position {
    uint64_t seen; /* The last change that it has handled. */
    /* A draft, of any session, was removed before the follower saw its end. The follower clears
     * this. */
    bool has_missed;
};

/* Call @cb for the drafts of the session of @key that changed after @position, in the order of
 * their changes. If @cb returns true, @position moves past that draft; otherwise the call stops and
 * returns false. @cb must neither wait nor use the table. */
typedef bool (*draft_follow_cb)(void *data, const struct draft *draft);
bool draft_table_follow(struct draft_table *table, const struct draft_key *key,
                        struct draft_position *position, draft_follow_cb cb, void *data);

/* Is the draft in the table, with parts or without? */
bool draft_table_has(struct draft_table *table, const struct draft_key *key);

/* The event of the draft was appended, or its writer has stopped: draft_table_follow() skips the
 * draft until it changes again. Does nothing if it has changed since @change. */
void draft_table_hide(struct draft_table *table, const struct draft_key *key, uint64_t change);

/* Who gets a message when drafts have changed. */
struct draft_listener {
    struct message message; /* deliver() is the owner's; it calls draft_table_news(). */
    struct mailbox *home;
    /* Private. */
    struct link link;
    bool is_posted;
    uint64_t seen;
};
void draft_table_listen(struct draft_table *table, struct draft_listener *listener);
/* A message may be in the mailbox for all that. */
void draft_table_ignore(struct draft_table *table, struct draft_listener *listener);
/* Call @cb for what has changed since the last call. It must neither wait nor use the table. */
void draft_table_news(struct draft_table *table, struct draft_listener *listener, draft_cb cb,
                      void *data);

/* One of the listeners calls this after each draft_table_news(). If the table has grown enough, it
 * asks @is_finished about some drafts, and notifies the listeners again if more are left. The table
 * is not locked during @is_finished. */
typedef bool (*draft_finished_cb)(void *data, const struct draft_key *key,
                                  const struct draft_writer *writer);
void draft_table_sweep(struct draft_table *table, draft_finished_cb is_finished, void *data);

#endif
