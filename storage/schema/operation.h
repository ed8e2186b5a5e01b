/* One operation of a command: its fields, and the table of all kinds of them.
 *
 * A row of OPERATION_LIST is what the whole program knows of a kind. Adding one takes its row, the
 * function that executes it, and the handler that makes it from a request; storage/README.md
 * shows it. Pure, any thread. */
#ifndef HOLDFAST_STORAGE_OPERATION_H
#define HOLDFAST_STORAGE_OPERATION_H

#include "base/core/error.h"
#include "base/core/limits.h"
#include "base/core/slice.h"
#include "storage/schema/import/fields.h"
#include "storage/schema/preconditions.h"
#include "storage/schema/quota.h"
#include "storage/schema/tasks/fields.h"

/* X(number, name, level, scope, growth, body, execute)
 *
 *   number    in the log and between nodes, 1 to 127: never change or reuse one
 *   level     the feature level that brought it (feature.h): refused in a cluster below it
 *   scope     IN_NAMESPACE, or OF_CLUSTER: the command names no namespace
 *   growth    ADDS to what is stored, so that a full disk refuses it, or KEEPS it as it is or less
 *   body      the form of its fields: operation_body_... in operation_codec.h
 *   execute   the function that executes it (storage/state/execution.h)
 */
#define OPERATION_LIST(X) NOUN_OPERATION_LIST(X) TASK_OPERATION_LIST(X) IMPORT_OPERATION_LIST(X)

/* Executed in storage/nouns. */
#define NOUN_OPERATION_LIST(X)                                                                     \
    /* Items. */                                                                                   \
    X(1, ITEM_PUT, 1, IN_NAMESPACE, ADDS, item, execute_item_put)                                  \
    X(2, ITEM_PATCH, 1, IN_NAMESPACE, ADDS, item_patch, execute_item_patch)                        \
    X(3, ITEM_DELETE, 1, IN_NAMESPACE, KEEPS, item, execute_item_delete)                           \
    X(4, ITEM_TOUCH, 1, IN_NAMESPACE, KEEPS, item, execute_item_touch)                             \
    X(5, ITEM_CHECK, 1, IN_NAMESPACE, KEEPS, item, execute_item_check)                             \
    X(6, ITEM_DELETE_PREFIX, 1, IN_NAMESPACE, KEEPS, item, execute_item_delete_prefix)             \
    X(23, ITEM_ADD, 2, IN_NAMESPACE, ADDS, item, execute_item_add)                                 \
    X(24, ITEM_GET, 2, IN_NAMESPACE, KEEPS, item, execute_item_get)                                \
    /* Sessions. */                                                                                \
    X(7, SESSION_PUT, 1, IN_NAMESPACE, ADDS, session, execute_session_put)                         \
    X(8, SESSION_PATCH, 1, IN_NAMESPACE, ADDS, session_patch, execute_session_patch)               \
    X(9, SESSION_DELETE, 1, IN_NAMESPACE, KEEPS, session, execute_session_delete)                  \
    X(10, SESSION_TOUCH, 1, IN_NAMESPACE, KEEPS, session, execute_session_touch)                   \
    X(11, SESSION_CHECK, 1, IN_NAMESPACE, KEEPS, session, execute_session_check)                   \
    X(12, EVENTS_APPEND, 1, IN_NAMESPACE, ADDS, append, execute_events_append)                     \
    X(13, EVENTS_DELETE, 1, IN_NAMESPACE, KEEPS, trim, execute_events_delete)                      \
    X(25, SESSION_GET, 2, IN_NAMESPACE, KEEPS, session, execute_session_get)                       \
    X(41, SESSION_CLAIM, 2, IN_NAMESPACE, KEEPS, claim, execute_session_claim)                     \
    X(42, SESSION_RELEASE, 2, IN_NAMESPACE, KEEPS, claim, execute_session_release)                 \
    /* All that belongs to a user. */                                                              \
    X(47, USER_ERASE, 2, IN_NAMESPACE, KEEPS, erasure, execute_user_erase)                         \
    /* Namespaces. */                                                                              \
    X(14, NAMESPACE_PUT, 1, OF_CLUSTER, ADDS, namespace, execute_namespace_put)                    \
    X(15, NAMESPACE_PATCH, 1, OF_CLUSTER, ADDS, namespace, execute_namespace_patch)                \
    X(16, NAMESPACE_DELETE, 1, OF_CLUSTER, KEEPS, namespace, execute_namespace_delete)             \
    /* Tokens. One that leaked can be replaced when disks are full, too. */                        \
    X(48, TOKEN_PUT, 2, OF_CLUSTER, KEEPS, token, execute_token_write)                             \
    X(49, TOKEN_PATCH, 2, OF_CLUSTER, KEEPS, token, execute_token_write)                           \
    X(50, TOKEN_DELETE, 2, OF_CLUSTER, KEEPS, token, execute_token_delete)                         \
    /* Issuers. Users must not be locked out because their keys change while disks are full. */    \
    X(51, ISSUER_PUT, 2, OF_CLUSTER, KEEPS, issuer, execute_issuer_put)                            \
    X(52, ISSUER_PATCH, 2, OF_CLUSTER, KEEPS, issuer, execute_issuer_patch)                        \
    X(53, ISSUER_DELETE, 2, OF_CLUSTER, KEEPS, issuer, execute_issuer_delete)                      \
    /* The cluster's own; no client can send these. A full cluster has to be repaired all the      \
     * same, so members do not count as adding. */                                                 \
    X(17, MEMBER_PUT, 1, OF_CLUSTER, KEEPS, member, execute_member_put)                            \
    X(18, MAINTAIN, 1, OF_CLUSTER, KEEPS, maintain, execute_maintain)                              \
    X(19, MEMBER_ADD, 1, OF_CLUSTER, KEEPS, member, execute_member_add)                            \
    X(20, MEMBER_CHANGE, 1, OF_CLUSTER, KEEPS, member, execute_member_change)                      \
    X(21, MEMBER_REMOVE, 1, OF_CLUSTER, KEEPS, member, execute_member_remove)                      \
    X(62, MEMBER_DAMAGED, 5, OF_CLUSTER, KEEPS, member, execute_member_damaged)                    \
    X(22, FEATURE_RAISE, 1, OF_CLUSTER, KEEPS, feature, execute_feature_raise)

/* Executed in storage/tasks. */
#define TASK_OPERATION_LIST(X)                                                                     \
    /* Agents, their instances and tasks. */                                                       \
    X(26, AGENT_PUT, 2, IN_NAMESPACE, ADDS, agent, execute_agent_put)                              \
    X(27, AGENT_PATCH, 2, IN_NAMESPACE, KEEPS, agent, execute_agent_patch)                         \
    X(28, AGENT_DELETE, 2, IN_NAMESPACE, KEEPS, agent, execute_agent_delete)                       \
    X(29, AGENT_RETRY, 2, IN_NAMESPACE, KEEPS, agent, execute_agent_retry)                         \
    X(54, AGENT_BULK, 3, IN_NAMESPACE, KEEPS, bulk, execute_agent_bulk)                            \
    X(30, INSTANCE_REGISTER, 2, IN_NAMESPACE, KEEPS, instance, execute_instance_register)          \
    X(31, INSTANCE_LEAVE, 2, IN_NAMESPACE, KEEPS, instance, execute_instance_leave)                \
    X(32, POLL, 2, IN_NAMESPACE, KEEPS, poll, execute_poll)                                        \
    X(33, TASKS_CREATE, 2, IN_NAMESPACE, ADDS, tasks, execute_tasks_create)                        \
    X(34, TASK_PROGRESS, 2, IN_NAMESPACE, KEEPS, task, execute_task_progress)                      \
    X(35, TASK_COMPLETE, 2, IN_NAMESPACE, KEEPS, task, execute_task_complete)                      \
    X(36, TASK_FAIL, 2, IN_NAMESPACE, KEEPS, task, execute_task_fail)                              \
    X(37, TASK_RELEASE, 2, IN_NAMESPACE, KEEPS, task, execute_task_release)                        \
    X(38, TASK_CANCEL, 2, IN_NAMESPACE, KEEPS, task, execute_task_cancel)                          \
    X(39, TASK_RETRY, 2, IN_NAMESPACE, KEEPS, task, execute_task_retry)                            \
    X(59, TASK_STEP, 4, IN_NAMESPACE, ADDS, step, execute_task_step)                               \
    X(60, TASK_SUSPEND, 4, IN_NAMESPACE, KEEPS, step, execute_task_suspend)                        \
    X(61, TASK_SIGNAL, 4, IN_NAMESPACE, ADDS, step, execute_task_signal)                           \
    X(43, SCHEDULE_PUT, 2, IN_NAMESPACE, ADDS, schedule, execute_schedule_put)                     \
    X(44, SCHEDULE_PATCH, 2, IN_NAMESPACE, ADDS, schedule, execute_schedule_patch)                 \
    X(45, SCHEDULE_DELETE, 2, IN_NAMESPACE, KEEPS, schedule, execute_schedule_delete)              \
    X(46, SCHEDULES_RUN, 2, OF_CLUSTER, KEEPS, runs, execute_schedules_run)                        \
    /* The cluster's own. */                                                                       \
    X(40, LEASES_END, 2, OF_CLUSTER, KEEPS, leases, execute_leases_end)

/* Executed in storage/import. */
#define IMPORT_OPERATION_LIST(X)                                                                   \
    X(55, IMPORT_BEGIN, 3, OF_CLUSTER, ADDS, import_begin, execute_import_begin)                   \
    X(56, IMPORT_PUT, 3, IN_NAMESPACE, ADDS, import_batch, execute_import_put)                     \
    X(57, IMPORT_END, 3, IN_NAMESPACE, KEEPS, import, execute_import_end)                          \
    X(58, IMPORT_DISCARD, 3, IN_NAMESPACE, KEEPS, import, execute_import_discard)

enum operation_kind {
    OPERATION_NONE = 0,
#define OPERATION_NUMBER(number, name, ...) OPERATION_##name = (number),
    OPERATION_LIST(OPERATION_NUMBER)
#undef OPERATION_NUMBER
};

/* A time-to-live as a request gives it. Stored: never change or reuse a number. */
enum ttl_kind {
    TTL_ABSENT = 0, /* Not mentioned: PUT clears it, PATCH and touch renew the stored one. */
    TTL_CLEAR = 1,  /* null: from now on none. */
    TTL_SET = 2
};

struct ttl {
    enum ttl_kind kind;
    uint64_t ms; /* With TTL_SET: 1 to LIMIT_TTL_MS. */
};

/* Stored: never change or reuse a number. */
enum content_kind { CONTENT_JSON = 0, CONTENT_BYTES = 1 };
/* The types of both. Records of items leave them out, so they never change either. */
#define CONTENT_JSON_TYPE  "application/json"
#define CONTENT_BYTES_TYPE "application/octet-stream"

/* A field of a session: absent, null (reset to its default) or given. Stored: never change or
 * reuse a number. */
enum field_kind { FIELD_ABSENT = 0, FIELD_NULL = 1, FIELD_SET = 2 };

struct text_field {
    enum field_kind kind;
    struct slice value;
};

/* Stored: never change or reuse a number. */
enum session_status {
    SESSION_ACTIVE = 0,
    SESSION_PAUSED = 1,
    SESSION_CLOSED = 2,
    SESSION_STATUSES
};
/* Stored: never change or reuse a number. */
enum write_policy { WRITE_POLICY_ANY = 0, WRITE_POLICY_OWNER = 1 };

/* The client's fields of a session. With PUT, FIELD_ABSENT and FIELD_NULL both mean the default;
 * with PATCH, metadata and state are merge patches (RFC 7396). */
struct session_fields {
    struct text_field agent_id;
    struct text_field user_id;
    enum field_kind status_kind;
    enum session_status status;
    struct text_field metadata; /* JSON object. */
    struct text_field state;    /* JSON object. */
    struct ttl ttl;
    enum field_kind sliding_kind;
    bool sliding;
    enum field_kind write_policy_kind;
    enum write_policy write_policy;
};

struct new_event {
    struct slice id; /* Empty: none. All events of an append have one, or none has. */
    struct slice type;
    struct slice data; /* JSON, or its frames (storage/state/event_frames.h). */
    /* If the data is compressed: its size and new_event_hash() before that. Else 0. */
    uint32_t plain_bytes;
    uint64_t plain_hash[2];
};

/* The hash of the type and the plain data, by which a repeated event is recognized. */
void new_event_hash(const struct new_event *event, uint64_t hash[2]);

struct item_operation {
    struct slice key; /* With DELETE_PREFIX: the prefix. */
    struct slice
        value; /* PUT: the bytes as sent. PATCH: a JSON merge patch. ADD: a whole number. */
    enum content_kind content;
    struct slice content_type; /* PUT, when bytes: what GET answers. */
    struct ttl ttl;
    struct text_field user_id; /* FIELD_SET by ?user_id=. */
};

struct session_operation {
    struct slice id;
    struct session_fields fields; /* PUT, PATCH; TOUCH uses only ttl. */
    bool server_made_id;          /* POST: the answer is 201 with Location. */
};

struct append_operation {
    struct slice session_id;
    uint32_t n_events;
    struct new_event *events; /* Owned by who filled the struct; see command_close(). */
    bool has_expected_seq;
    uint64_t expected_seq;
    bool has_truncate_after;
    uint64_t truncate_after;
    struct slice state_patch; /* JSON object; empty: none. */
    bool has_create;
    struct session_fields create;
};

struct trim_operation {
    struct slice session_id;
    bool is_rewind; /* ?after_seq=, else ?before_seq=. */
    uint64_t seq;
    bool has_expected_seq;
    uint64_t expected_seq;
};

/* Stored: never change or reuse a number. */
enum namespace_mode {
    NAMESPACE_OPEN = 0,
    NAMESPACE_READ_ONLY = 1, /* Execution refuses the writes of clients. */
    NAMESPACE_IMPORTING = 2, /* Closed to clients. Only an import sets this mode. */
    NAMESPACE_MODES
};

struct namespace_operation {
    struct slice name;
    struct text_field metadata; /* JSON object; PATCH: a merge patch. */
    /* One bit for each quota that is given; the others stay. */
    uint8_t given_quotas;
    uint64_t quotas[QUOTAS]; /* 0: none. */
    bool has_mode;           /* Only with PATCH. */
    enum namespace_mode mode;
};

/* What the cluster wants of a member. Agreement's own configuration follows, step by step. Stored
 * and sent: never change or reuse a number. */
enum member_wanted {
    MEMBER_AS_IS = 0, /* Nothing was said: it keeps the role that it has. */
    MEMBER_VOTER = 1,
    MEMBER_STANDBY = 2,
    MEMBER_SPARE = 3,
    MEMBER_AUTO = 4,      /* A standby, and a voter once it has caught up if voters are wanted. */
    MEMBER_TEMPORARY = 5, /* A standby that never votes, and is removed when it stops. */
    MEMBER_WANTED_KINDS
};

/* PUT: what a node says of itself; what is wanted of it stays. ADD: a new member. CHANGE: wanted,
 * drained and forced of the member @id; the rest is for one that has no row yet. REMOVE: the member
 * @id, for good; uses forced, and the rest likewise. */
struct member_operation {
    uint64_t id;
    struct slice name;
    struct slice peer_address;
    struct slice api_address;
    struct slice zone; /* Empty: none; with PUT: as it was. */
    struct slice version;
    enum member_wanted wanted;
    bool is_drained;    /* It is not to lead. */
    bool is_forced;     /* Also while voters are missing. */
    bool has_restarted; /* PUT: its process is new, and so not drained any more. */
};

struct erasure_operation {
    struct slice user_id;
};

/* PUT of a new token has rights and hashes. PATCH: what is absent stays; so does the time when the
 * token expires. */
struct token_operation {
    struct slice name;
    struct text_field rights; /* As in rights.h: "write:shop monitor". */
    struct text_field hashes; /* The SHA-256 of one secret, or of two, one behind the other. */
    struct ttl ttl;
};

/* PUT has issuer, audience and keys. PATCH: what is absent stays. See issuer_row. */
struct issuer_operation {
    struct slice name;
    struct text_field issuer;
    struct text_field audience;
    struct text_field subject;
    struct text_field keys;
    struct text_field rights;
    struct text_field origins;
    struct text_field audience_claim;
    struct text_field keys_url; /* Keys without it remove it. */
};

/* Separates the audiences of an issuer, which have no control characters. */
#define ISSUER_AUDIENCE_SEPARATOR '\n'

/* Do up to @max_records of what is due by the entry's time: expire, purge, forget. */
struct maintain_operation {
    uint32_t max_records;
};

struct operation {
    enum operation_kind kind;
    struct preconditions preconditions;
    union {
        struct item_operation item;
        struct session_operation session;
        struct append_operation append;
        struct trim_operation trim;
        struct namespace_operation ns;
        struct member_operation member;
        struct maintain_operation maintain;
        struct agent_operation agent;
        struct bulk_operation bulk;
        struct instance_operation instance;
        struct leases_operation leases;
        struct poll_operation poll;
        struct tasks_operation tasks;
        struct task_operation task;
        struct claim_operation claim;
        struct schedule_operation schedule;
        struct runs_operation runs;
        struct erasure_operation erasure;
        struct token_operation token;
        struct issuer_operation issuer;
        struct import_begin_operation import_begin;
        struct import_operation import;
        uint8_t feature_level; /* FEATURE_RAISE: the cluster's from now on (feature.h). */
    };
    bool is_optional; /* If its conditions do not hold, the others of the command count all the
                         same. */
};

/* The feature level that brought is_optional (feature.h). */
#define OPERATION_OPTIONAL_LEVEL 2

struct operation_body;

/* What is common to all operations of a kind. */
struct operation_type {
    const char *name; /* As in the list: "ITEM_PUT". */
    unsigned level;
    bool is_in_namespace;
    bool adds;
    const struct operation_body *body;
};

/* The type of the operations with this number; NULL: this program does not know it. */
const struct operation_type *operation_type(unsigned number);

/* The feature level that the cluster needs to execute @operation. */
unsigned operation_feature_level(const struct operation *operation);

/* Does it create tasks, or change one? Session-Epoch is then that of their session. */
bool operation_is_about_tasks(enum operation_kind kind);

#endif
