/* Errors as clients see them: RFC 9457 problem documents with a stable type, and a page for each.
 */
#ifndef HOLDFAST_API_PROBLEM_H
#define HOLDFAST_API_PROBLEM_H

#include "api/http/request.h"
#include "storage/schema/result.h"

/* name, HTTP status, title */
#define PROBLEM_LIST(X)                                                                            \
    X(MALFORMED, "malformed", 400, "The request is malformed")                                     \
    X(INVALID_FIELD, "invalid-field", 400, "Invalid field or parameter")                           \
    X(UNAUTHENTICATED, "unauthenticated", 401, "Credentials are missing or invalid")               \
    X(FORBIDDEN, "forbidden", 403, "Permission denied")                                            \
    X(TLS_REQUIRED, "tls-required", 403, "Tokens require an encrypted connection")                 \
    X(NOT_FOUND, "not-found", 404, "Not found")                                                    \
    X(NAMESPACE_NOT_FOUND, "namespace-not-found", 404, "Namespace not found")                      \
    X(METHOD_NOT_ALLOWED, "method-not-allowed", 405, "Method not allowed")                         \
    X(REQUEST_TIMEOUT, "request-timeout", 408, "The request took too long to arrive")              \
    X(SEQUENCE_CONFLICT, "sequence-conflict", 409,                                                 \
      "The session's log does not end at expected_seq")                                            \
    X(EVENT_ID_REUSED, "event-id-reused", 409, "An event id is already used for another event")    \
    X(DRAFT_CONFLICT, "draft-conflict", 409, "The draft has a different number of parts")          \
    X(OWNED, "owned", 409, "The session is owned by another holder")                               \
    X(OWNER_DIFFERS, "owner-differs", 409, "The id belongs to another user or agent")              \
    X(FENCED, "fenced", 409, "The epoch or fence is out of date")                                  \
    X(LEASE_LOST, "lease-lost", 409, "The lease has expired")                                      \
    X(BUSY, "busy", 409, "The task conflicts with another task")                                   \
    X(STEP_EXISTS, "step-exists", 409, "The step is already stored")                               \
    X(STEPS_FULL, "steps-full", 409, "The task cannot store more steps")                           \
    X(TASK_FINISHED, "task-finished", 409, "The task has finished")                                \
    X(SIGNAL_EXISTS, "signal-exists", 409, "The signal was already sent")                          \
    X(WAIT_EXPIRED, "wait-expired", 409, "The wait has timed out")                                 \
    X(SESSION_CLOSED, "session-closed", 409, "The session is closed")                              \
    X(SESSION_FULL, "session-full", 409, "The session's log is full")                              \
    X(NOT_JSON, "not-json", 409, "The item's value has the wrong type")                            \
    X(INVALID_VECTOR, "invalid-vector", 409, "An item has an invalid vector")                      \
    X(PROTECTED, "protected", 409, "The resource is protected from deletion")                      \
    X(MEMBER_REFUSED, "member-refused", 409, "The membership change was rejected")                 \
    X(IMPORT_CONFLICT, "import-conflict", 409,                                                     \
      "The request conflicts with the state of the import")                                        \
    X(ERASED_SINCE, "erased-since", 409, "The file contains users who were erased later")          \
    X(DELETED, "deleted", 410, "The session was deleted")                                          \
    X(COMPACTED, "compacted", 410, "The requested changes are no longer available")                \
    X(PRECONDITION_FAILED, "precondition-failed", 412, "A precondition failed")                    \
    X(TOO_LARGE, "too-large", 413, "The body or a field is too large")                             \
    X(URI_TOO_LONG, "uri-too-long", 414, "The request target is too long")                         \
    X(UNSUPPORTED_MEDIA_TYPE, "unsupported-media-type", 415,                                       \
      "The type or encoding of the body is not supported")                                         \
    X(RANGE_NOT_SATISFIABLE, "range-not-satisfiable", 416,                                         \
      "The range starts after the end of the body")                                                \
    X(IDEMPOTENCY_KEY_REUSED, "idempotency-key-reused", 422,                                       \
      "The idempotency key was used for a different request")                                      \
    X(PRECONDITION_REQUIRED, "precondition-required", 428, "A precondition is required")           \
    X(RATE_LIMITED, "rate-limited", 429, "Too many requests")                                      \
    X(HEADERS_TOO_LARGE, "headers-too-large", 431, "The request headers are too large")            \
    X(INTERNAL, "internal", 500, "Internal error")                                                 \
    X(NO_LEADER, "no-leader", 503, "The cluster has no leader")                                    \
    X(OVERLOADED, "overloaded", 503, "The node is overloaded")                                     \
    X(REPLICA_BEHIND, "replica-behind", 503, "The node has not reached min_revision")              \
    X(NOT_READY, "not-ready", 503, "The node is not ready")                                        \
    X(READ_ONLY, "read-only", 503, "The namespace is read-only")                                   \
    X(IMPORTING, "importing", 503, "The namespace is being imported")                              \
    X(OUTCOME_UNKNOWN, "outcome-unknown", 504, "The outcome of the request is unknown")            \
    X(QUOTA_EXCEEDED, "quota-exceeded", 507, "Quota exceeded")                                     \
    X(STORAGE_FULL, "storage-full", 507, "A node is low on disk space")

enum problem {
#define PROBLEM_ENUM(id, name, status, title) PROBLEM_##id,
    PROBLEM_LIST(PROBLEM_ENUM)
#undef PROBLEM_ENUM
        PROBLEMS
};

unsigned problem_status(enum problem problem);
const char *problem_name(enum problem problem);
const char *problem_title(enum problem problem);

/* The problem called @name; PROBLEMS if there is none. */
enum problem problem_find(struct slice name);

/* The problem for an outcome of the state machine that is not a success. */
enum problem problem_of_outcome(enum outcome outcome);

/* Begin the document in @response: type, title, status, detail. More members follow with
 * problem_number() and problem_text(); problem_end() closes it. Sets status, content type, the
 * header Holdfast-Problem with its name, which also those see who get no body, and Retry-After with
 * retry_after_ms for 429 and 503. */
void problem_begin(struct response *response, enum problem problem, const char *detail_format, ...)
    __attribute__((format(printf, 3, 4)));
/* The same, where it is known when it is worth while to come again. */
void problem_begin_later(struct response *response, enum problem problem, uint64_t wait_ms,
                         const char *detail_format, ...) __attribute__((format(printf, 4, 5)));
void problem_number(struct response *response, const char *name, uint64_t number);
void problem_text(struct response *response, const char *name, struct slice text);
void problem_null(struct response *response, const char *name);
void problem_texts(struct response *response, const char *name, const char *const *texts,
                   unsigned count);
void problem_end(struct response *response);

/* All of the above at once, and respond. */
void request_fail(struct request *request, enum problem problem, const char *detail_format, ...)
    __attribute__((format(printf, 3, 4)));
/* 400 invalid-field (or another problem that names a field) with "field". */
void request_fail_field(struct request *request, enum problem problem, const char *field,
                        const char *detail_format, ...) __attribute__((format(printf, 4, 5)));

/* The page /problems/NAME, which explains it: HTML, or JSON if @as_json. */
void problem_page(enum problem problem, bool as_json, struct response *response);

/* Append @text as a JSON string; bytes that are not UTF-8 become U+FFFD. */
void problem_append_text(struct buffer *buffer, struct slice text);

#endif
