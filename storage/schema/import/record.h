/* One object of a namespace, as an export reads it and an import carries it through the log.
 *
 * Slices borrow. A time, revision or seq of 0 is "not given". What the target computes is not
 * encoded, and is 0 after decoding: object ids, ETags, epochs, owners, counts, sizes and places in
 * queues. Documents are JSON text whose grammar was checked, as in all commands. Pure, any thread.
 */
#ifndef HOLDFAST_STORAGE_IMPORT_RECORD_H
#define HOLDFAST_STORAGE_IMPORT_RECORD_H

#include "storage/schema/keys.h"
#include "storage/schema/tasks/rows.h"

/* Stored: never change or reuse a number. */
enum import_kind {
    IMPORT_AGENT = 1,
    IMPORT_SESSION = 2,
    IMPORT_EVENT = 3,
    IMPORT_EVENT_ID = 4,
    IMPORT_ITEM = 5,
    IMPORT_TASK = 6,
    IMPORT_SCHEDULE = 7,
    IMPORT_ERASURE = 8,
    IMPORT_DELETED_SESSION = 9,
    IMPORT_ANSWER = 10,
    IMPORT_STEP = 11
};
#define IMPORT_KINDS (IMPORT_STEP + 1)

/* The kinds follow each other in this order. Steps are among the tasks. */
static inline enum import_kind import_kind_rank(enum import_kind kind)
{
    return kind == IMPORT_STEP ? IMPORT_TASK : kind;
}

struct import_event {
    struct slice session_id;
    struct event_row row;
    /* As in struct new_event, if row.data is compressed. Only the api thread sets them. */
    uint64_t plain_bytes;
    uint64_t plain_hash[2];
};

/* See storage/state/event_id.h. It comes after its event, if that is still in the log. */
struct import_event_id {
    struct slice session_id;
    struct slice id;
    uint64_t seq;
    uint64_t first_seq; /* 0: seq. */
    uint64_t last_seq;  /* 0: seq. */
    bool session_created;
    bool has_hash;
    uint64_t hash[2];
};

struct import_task {
    struct task_row row;
    struct slice texts[TASK_TEXTS]; /* As they are stored; empty: null. */
};

struct import_step {
    struct slice task_id;
    struct step_row row;
};

/* See storage/nouns/tombstone.h. It expires LIMIT_TOMBSTONE_MS after deleted_at_ms. */
struct import_deleted_session {
    struct slice id;
    uint64_t deleted_at_ms;
    uint64_t user_hash;      /* 0: not known. */
    struct slice deleted_by; /* Empty: not known. */
};

/* See storage/nouns/idempotency.h. */
struct import_answer {
    struct slice key; /* As it is stored: any bytes. */
    uint64_t expires_at_ms;
    struct slice stored; /* The record's payload. Empty: it fits into no command. */
};

struct import_record {
    enum import_kind kind;
    /* Of a session or an item in a merge: the updated_revision or the ETag that may be
     * overwritten. 0: it is imported only if it is missing. */
    uint64_t replaces;
    union {
        struct agent_row agent;
        struct session_row session; /* With its state. */
        struct import_event event;
        struct import_event_id event_id;
        struct item_row item;
        struct import_task task;
        struct import_step step;
        struct schedule_row schedule;
        struct erasure_row erasure;
        struct import_deleted_session deleted_session;
        struct import_answer answer;
    };
};

/* The feature level that @record requires. */
unsigned import_record_level(const struct import_record *record);

/* NULL, or why the status of @step contradicts its other fields. */
const char *import_step_contradiction(const struct step_row *step);

/* Append the encoded @record. Records can follow each other without a separator. */
void import_record_encode(const struct import_record *record, struct buffer *buffer);

/* Read the record at the beginning of @walk, check it against limits.h and grammar.h, and advance
 * @walk. STATUS_CORRUPT; STATUS_UNSUPPORTED: a later program wrote it. */
MUST_USE enum status import_record_decode(struct slice *walk, struct import_record *record);

#endif
