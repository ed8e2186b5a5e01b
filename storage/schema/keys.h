/* Every key of the tree "state", built and parsed in this one place.
 *
 * A key is one byte for its kind and then fields that sort as they mean: numbers are big-endian, a
 * byte string is last, or ends with a zero byte that it cannot contain. Building fails only by our
 * own mistake (a string beyond limits.h); parsing takes any bytes. Pure, any thread. */
#ifndef HOLDFAST_STORAGE_KEYS_H
#define HOLDFAST_STORAGE_KEYS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/limits.h"
#include "base/core/slice.h"

/* The first byte. Stored: never change or reuse a number. */
enum key_kind {
    KEY_HEADER = 1,          /* The format of the state, and the cluster's feature level. */
    KEY_NAMESPACE = 2,       /* name -> namespace_row */
    KEY_NAMESPACE_ID = 3,    /* namespace id -> name */
    KEY_COUNTERS = 4,        /* namespace id -> namespace_counters */
    KEY_SESSION = 5,         /* namespace id, session id -> session_row */
    KEY_SESSION_INDEX = 6,   /* see key_session_index() */
    KEY_TOMBSTONE = 7,       /* namespace id, session id: deleted less than a day ago */
    KEY_EVENT = 8,           /* object id of the session, seq -> event_record.h */
    KEY_EVENT_ID = 9,        /* object id of the session, event id */
    KEY_ITEM = 10,           /* namespace id, key -> see item_record.h */
    KEY_IDEMPOTENCY = 11,    /* namespace id, key -> see idempotency.h */
    KEY_CHANGE = 12,         /* revision -> see change.h */
    KEY_DUE = 13,            /* see expiry.h */
    KEY_PURGE = 14,          /* see expiry.h */
    KEY_MEMBER = 15,         /* member id -> member_row */
    KEY_SESSION_STATE = 16,  /* object id of the session -> its state, if it is more than "{}" */
    KEY_REMOVED_MEMBER = 17, /* member id -> removed_member_row */
    KEY_ORIGIN = 18,         /* -> origin_row; only after a restore or a recovery */
    /* Of storage/tasks: */
    KEY_AGENT = 19,        /* namespace id, agent id -> agent_row */
    KEY_AGENT_COUNTS = 20, /* object id of the agent -> agent_counts */
    KEY_INSTANCE = 21,     /* object id of the agent, instance id -> instance_row */
    KEY_LEASE = 22,        /* epoch of the instance -> lease_row */
    KEY_TASK = 23,         /* namespace id, task id -> task_row */
    KEY_TASK_TEXT = 24,    /* see key_task_text() */
    KEY_TASK_INDEX = 25,   /* see key_task_index() */
    KEY_TASK_READY = 26,   /* object id of the agent, place, object id of the task -> task id */
    KEY_LANE = 27,         /* object id of the agent, lane -> lane_row */
    KEY_LANE_TASK = 28,    /* see key_lane_task() */
    KEY_HELD_TASKS = 29,   /* epoch of the instance -> the tasks that it runs (tasks/held.h) */
    KEY_SCHEDULE = 30,     /* namespace id, schedule id -> schedule_row */
    KEY_SCHEDULE_DUE = 31, /* next time in ms, namespace id, schedule id */
    KEY_ERASURE = 32,      /* namespace id, erasure id -> erasure_row */
    KEY_TOKEN = 33,        /* name -> token_row */
    KEY_TOKEN_HASH = 34,   /* SHA-256 of a secret -> name of the token */
    KEY_ISSUER = 35,       /* name -> issuer_row */
    KEY_ISSUERS = 36,      /* -> issuers_row */
    KEY_ORDERED_EVENT_ID = 37, /* 16 bytes of a UUID, object id of the session: see event_id.h */
    KEY_JUMP = 38,             /* first revision that was skipped -> see change.h */
    KEY_IMPORT = 39,           /* namespace id -> import_row */
    KEY_STEP = 40,             /* object id of the task, enum step_kind, name -> step_row */
    KEY_REPLACEMENTS = 41,     /* -> see replacements.h */
};

struct key {
    uint8_t data[LIMIT_STATE_KEY_BYTES];
    size_t size;
};

static inline struct slice key_slice(const struct key *key)
{
    return slice_of(key->data, key->size);
}

/* What a session is found by, and in which order. Stored as attribute * INDEX_SORTS + sort: never
 * change or reuse a number, nor change INDEX_SORTS. */
enum index_attribute {
    INDEX_NONE = 0,
    INDEX_AGENT = 1,
    INDEX_USER = 2,
    INDEX_STATUS = 3,
    INDEX_ATTRIBUTES
};
enum index_sort { INDEX_CREATED = 0, INDEX_UPDATED = 1, INDEX_SORTS = 2 };

struct session_index {
    uint64_t namespace_id;
    enum index_attribute attribute;
    enum index_sort sort;
    struct slice value; /* Without NUL; empty with INDEX_NONE. */
    uint64_t revision;  /* Sorts first. */
    uint64_t object_id;
};

/* What a task is found by, in the order of creation. Stored: never change or reuse a number. */
enum task_attribute {
    TASK_BY_NONE = 0,
    TASK_BY_AGENT = 1,
    TASK_BY_SESSION = 2,
    TASK_BY_USER = 3,
    TASK_BY_BLOCKED = 4, /* The task that waits for it. */
    TASK_BY_KEEPER = 5,  /* The same, if it is kept only for that task (tasks/join.h). */
    /* A parent's children (tasks/steps/children.h): all; those that are unfinished and not being
     * cancelled; those that are kept only for the parent. */
    TASK_BY_PARENT = 6,
    TASK_BY_PARENT_ACTIVE = 7,
    TASK_BY_PARENT_KEPT = 8,
    /* An agent's tasks with one status: 16 + status. */
    TASK_BY_AGENT_STATUS = 16
};

/* Stored: never change or reuse a number. */
enum task_text {
    TASK_PAYLOAD = 0,
    TASK_PROGRESS = 1,
    TASK_RESULT = 2,
    TASK_ATTEMPTS = 3, /* storage/tasks/attempts.h */
    TASK_TEXTS
};

struct key key_header(void);
struct key key_namespace(struct slice name);
struct key key_namespace_id(uint64_t namespace_id);
struct key key_counters(uint64_t namespace_id);
struct key key_session(uint64_t namespace_id, struct slice session_id);
struct key key_session_index(const struct session_index *index);
struct key key_tombstone(uint64_t namespace_id, struct slice session_id);
struct key key_session_state(uint64_t object_id);
struct key key_event(uint64_t object_id, uint64_t seq);
struct key key_event_id(uint64_t object_id, struct slice event_id);
struct key key_ordered_event_id(struct slice uuid, uint64_t object_id);
struct key key_item(uint64_t namespace_id, struct slice item_key);
struct key key_idempotency(uint64_t namespace_id, struct slice idempotency_key);
struct key key_change(uint64_t revision);
struct key key_jump(uint64_t first_skipped);
struct key key_due(uint64_t due_ms, uint8_t due_kind, uint64_t namespace_id, struct slice name);
struct key key_purge(uint8_t purge_kind, uint64_t id, uint64_t from_seq);
struct key key_member(uint64_t member_id);
struct key key_removed_member(uint64_t member_id);
struct key key_origin(void);
struct key key_agent(uint64_t namespace_id, struct slice agent_id);
struct key key_agent_counts(uint64_t agent);
struct key key_instance(uint64_t agent, struct slice instance_id);
struct key key_lease(uint64_t epoch);
struct key key_task(uint64_t namespace_id, struct slice task_id);
struct key key_task_text(uint64_t task, enum task_text text);
/* @value: without NUL; empty with TASK_BY_NONE. */
struct key key_task_index(uint64_t namespace_id, unsigned attribute, struct slice value,
                          uint64_t task);
struct key key_step(uint64_t task, unsigned kind, struct slice name);
struct key key_task_ready(uint64_t agent, uint64_t place, uint64_t task);
struct key key_lane(uint64_t agent, struct slice lane);
/* A task that is active in its lane (its object id), or waits there (its place). */
struct key key_lane_task(uint64_t agent, struct slice lane, bool is_active, uint64_t number);
struct key key_held_tasks(uint64_t epoch);
struct key key_schedule(uint64_t namespace_id, struct slice schedule_id);
struct key key_schedule_due(uint64_t due_ms, uint64_t namespace_id, struct slice schedule_id);
struct key key_erasure(uint64_t namespace_id, struct slice erasure_id);
struct key key_token(struct slice name);
struct key key_token_hash(struct slice sha256);
struct key key_issuer(struct slice name);
struct key key_issuers(void);

/* What all keys of a kind begin with; of one id (namespace or object) under it; and of one value of
 * an index. An item prefix is key_item() itself. */
struct key key_prefix(enum key_kind kind);
struct key key_prefix_of_id(enum key_kind kind, uint64_t id);
struct key key_session_index_prefix(uint64_t namespace_id, enum index_attribute attribute,
                                    enum index_sort sort, struct slice value);

struct key key_task_index_prefix(uint64_t namespace_id, unsigned attribute, struct slice value);
struct key key_lane_task_prefix(uint64_t agent, struct slice lane, bool is_active);

/* The first key behind all that begin with @prefix, for cursor_seek_before(). */
struct key key_behind_prefix(const struct key *prefix);

/* Read a key that was found; false if it is not one of this kind. Slices borrow from @bytes. */
bool key_parse_id(struct slice bytes, enum key_kind kind, uint64_t *id);
bool key_parse_id_name(struct slice bytes, enum key_kind kind, uint64_t *id, struct slice *name);
bool key_parse_event(struct slice bytes, uint64_t *object_id, uint64_t *seq);
bool key_parse_session_index(struct slice bytes, struct session_index *index);
bool key_parse_task_ready(struct slice bytes, uint64_t *agent, uint64_t *place, uint64_t *task);
bool key_parse_due(struct slice bytes, uint64_t *due_ms, uint8_t *due_kind, uint64_t *namespace_id,
                   struct slice *name);
bool key_parse_schedule_due(struct slice bytes, uint64_t *due_ms, uint64_t *namespace_id,
                            struct slice *schedule_id);
bool key_parse_purge(struct slice bytes, uint8_t *purge_kind, uint64_t *id, uint64_t *from_seq);

#endif
