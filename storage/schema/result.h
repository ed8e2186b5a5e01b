/* What executing one command gave: stored with an idempotency key, and rendered by the API.
 *
 * The same on every node, to the byte. Decoding borrows from the bytes. Pure, any thread. */
#ifndef HOLDFAST_STORAGE_RESULT_H
#define HOLDFAST_STORAGE_RESULT_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Outcomes, each with its number, and the HTTP status and problem name that the API gives it.
 * Stored: never change or reuse a number. */
#define OUTCOME_LIST(X)                                                                            \
    X(0, OK, 200, NULL)                                                                            \
    X(1, CREATED, 201, NULL)                                                                       \
    X(2, NO_CONTENT, 204, NULL)                                                                    \
    X(3, INVALID_FIELD, 400, "invalid-field") /* field */                                          \
    X(4, NOT_FOUND, 404, "not-found") /* text: the id of an item's missing session */              \
    X(5, NAMESPACE_NOT_FOUND, 404, "namespace-not-found")                                          \
    X(6, SEQUENCE_CONFLICT, 409, "sequence-conflict") /* number: last_seq */                       \
    X(7, EVENT_ID_REUSED, 409, "event-id-reused")                                                  \
    X(8, SESSION_CLOSED, 409, "session-closed")                                                    \
    X(9, SESSION_FULL, 409, "session-full")                                                        \
    X(10, NOT_JSON, 409, "not-json")                                                               \
    X(11, PROTECTED, 409, "protected")                                                             \
    X(12, DELETED, 410, "deleted") /* number: when, 0 if not known; text: by whom */               \
    X(13, PRECONDITION_FAILED, 412, "precondition-failed") /* number: revision, 0 if absent */     \
    X(14, TOO_LARGE, 413, "too-large")                     /* field */                             \
    X(15, IDEMPOTENCY_KEY_REUSED, 422, "idempotency-key-reused")                                   \
    X(16, INTERNAL, 500, "internal")                                                               \
    X(17, QUOTA_EXCEEDED, 507, "quota-exceeded") /* number: used; text: see quota.c */             \
    X(18, STORAGE_FULL, 507, "storage-full")                                                       \
    X(19, FENCED, 409, "fenced") /* number: the epoch */                                           \
    X(20, BUSY, 409, "busy")     /* text: the id of the task */                                    \
    X(21, OWNED, 409, "owned")   /* number: the epoch; text: see tasks/owner.c */                  \
    X(22, LEASE_LOST, 409, "lease-lost")                                                           \
    X(23, PRECONDITION_REQUIRED, 428, "precondition-required")                                     \
    X(24, ACCEPTED, 202, NULL) /* The rest is done later. */                                       \
    X(25, FORBIDDEN, 403, "forbidden")                                                             \
    X(26, DEFERRED, 503, "overloaded") /* Not executed; to be sent again (execution.h). */         \
    X(27, OUTDATED, 503, "not-ready")  /* Made for an earlier feature level (idempotency.h). */    \
    X(28, READ_ONLY, 503, "read-only")                                                             \
    X(29, IMPORTING, 503, "importing")                                                             \
    X(30, IMPORT_CONFLICT, 409, "import-conflict") /* text: the detail */                          \
    X(31, ERASED_SINCE, 409, "erased-since")       /* number: how many; text: the first ids */     \
    /* number: its line in the batch, 0 for the header; text: a sentence, the field first */       \
    X(32, INVALID_RECORD, 400, "invalid-field")                                                    \
    X(33, OLD_CURSOR, 400, "invalid-field")                                                        \
    X(34, STEP_EXISTS, 409, "step-exists")                                                         \
    X(35, STEPS_FULL, 409, "steps-full")                                                           \
    X(36, TASK_FINISHED, 409, "task-finished")                                                     \
    X(37, SIGNAL_EXISTS, 409, "signal-exists")                                                     \
    X(38, WAIT_EXPIRED, 409, "wait-expired")                                                       \
    X(39, OWNER_DIFFERS, 409, "owner-differs") /* number: enum owner_conflict */

/* The object that has the other owner. Stored: never change or reuse a number. */
enum owner_conflict {
    OWNER_DIFFERS_ID = 0,      /* The session, or the task whose id is in the text. */
    OWNER_DIFFERS_SESSION = 1, /* The session of a new task; its id is in the text. */
    OWNER_DIFFERS_ITEM = 2
};

enum outcome {
#define OUTCOME_ENUM(number, name, status, problem) OUTCOME_##name = (number),
    OUTCOME_LIST(OUTCOME_ENUM)
#undef OUTCOME_ENUM
        OUTCOMES
};

/* The HTTP status of @outcome, and its problem's name or NULL. */
unsigned outcome_http_status(enum outcome outcome);
const char *outcome_problem(enum outcome outcome);
static inline bool outcome_is_success(enum outcome outcome)
{
    return outcome_http_status(outcome) < 300;
}

/* Stored: never change or reuse a number. */
enum row_kind {
    ROW_NONE = 0,
    ROW_SESSION = 1,        /* session_row, without state */
    ROW_ITEM = 2,           /* item_row, without value */
    ROW_APPEND = 3,         /* append_row */
    ROW_TRIM = 4,           /* trim_row */
    ROW_PREFIX_DELETED = 5, /* prefix_deleted_row */
    ROW_NAMESPACE = 6,      /* namespace_row */
    ROW_MAINTAINED = 7,     /* maintained_row */
    /* With an outcome that is no success, and no reason to undo the others: */
    ROW_SKIPPED = 8, /* Nothing: the operation was optional. */
    ROW_MISSING = 9, /* Nothing: that is what a GET found. */
    /* What a GET found: */
    ROW_VALUE = 10,         /* item_row */
    ROW_SESSION_STATE = 11, /* session_row */
    /* Of storage/tasks: */
    ROW_AGENT = 12,    /* agent_row */
    ROW_INSTANCE = 13, /* instance_row */
    ROW_POLLED = 14,   /* see tasks/result.h, as the next one */
    ROW_TASKS = 15,
    ROW_TASK = 16,     /* task_row */
    ROW_RETRIED = 17,  /* retried_row */
    ROW_CLAIMED = 18,  /* claimed_row */
    ROW_SCHEDULE = 19, /* schedule_row */
    ROW_ERASURE = 20,  /* erasure_row */
    ROW_TOKEN = 21,    /* token_row */
    ROW_ISSUER = 22,   /* issuer_row */
    ROW_BULK = 23,     /* bulk_row */
    ROW_IMPORT = 24,   /* import_row */
    ROW_STEP = 25,     /* step_row, without value */
    ROW_KINDS
};

/* The result of one operation. */
struct operation_result {
    enum outcome outcome;
    uint64_t etag;     /* Revision of the document after it; 0: none. */
    uint64_t number;   /* See OUTCOME_LIST. */
    struct slice text; /* With INVALID_FIELD and TOO_LARGE: the JSON pointer of the field. */
    enum row_kind row_kind;
    struct slice row; /* Encoded; see rows.h. */
};

/* Does it undo the command? */
static inline bool result_is_refusal(const struct operation_result *operation)
{
    return operation->row_kind == ROW_NONE && !outcome_is_success(operation->outcome);
}

struct result {
    uint64_t revision;         /* That the command made; of the state as it was, if it made none. */
    bool replayed;             /* Answered from the idempotency record. */
    uint32_t failed_operation; /* Index of the operation that undid all; with a failure only. */
    uint32_t n_operations;     /* All of them on success; only the failed one else. */
    struct slice operations;   /* Walk it with result_next(). */
};

/* Encoding: begin, one result_add() per operation, finish. */
void result_begin(struct buffer *buffer, uint64_t revision, uint32_t failed_operation);
void result_add(struct buffer *buffer, const struct operation_result *operation);
void result_finish(struct buffer *buffer, uint32_t n_operations);

/* Correct the revision that result_begin() was given. */
void result_set_revision(struct buffer *buffer, uint64_t revision);

/* Mark an encoded result as replayed. */
void result_set_replayed(struct buffer *buffer);
/* Is the encoded result marked so? False for an empty one. */
bool result_is_replayed(struct slice bytes);

MUST_USE enum status result_decode(struct slice bytes, struct result *result);

/* The next operation's result; false behind the last. @walk starts as result->operations. */
bool result_next(struct slice *walk, struct operation_result *operation);

#endif
