/* Records each response of one api thread: assigns the request id, updates the counters, and logs
 * and stores slow or audited requests (activity.h).
 *
 * Records omit the caller's user id: a JWT is identified by its issuer's name. */
#ifndef HOLDFAST_API_RECORDER_H
#define HOLDFAST_API_RECORDER_H

#include "api/activity/activity.h"
#include "api/http/request.h"
#include "api/http/traceparent.h"
#include "base/os/log.h"

#define RECORDER_SLOW_MS 500U

/* Above this body size, a request's duration includes the time to send the response. Smaller
 * responses usually fit into the kernel's socket buffer, so they do not wait for the client. */
#define RECORDER_LARGE_BYTES (64U << 10)

struct recorder {
    /* Private. */
    struct activity *activity;
    struct activity_counters *counters;
    uint64_t slow_ms;
    uint64_t next_number;
    struct log_limit log_limit;
};

/* The record of a large response that is still being sent. Initialize with zeros. */
struct unsent_record {
    /* Private. */
    struct buffer encoded; /* Empty if no record is pending. */
    uint64_t answered_ms;
    struct traceparent trace;
};

/* Call before other threads use @activity. A request is slow if it takes longer than @slow_ms. */
void recorder_init(struct recorder *recorder, struct activity *activity, uint64_t slow_ms);

/* Assign a unique request->id. It begins with the first 8 digits of @member_id, by which clients
 * ask other nodes about this one (api/streams/silence.c). */
void recorder_name(struct recorder *recorder, uint64_t member_id, struct request *request);

/* Record that @request received @response at @now_ns. The timing of a large response is kept in
 * @unsent, and the caller must later complete it with recorder_sent(). */
void recorder_answered(struct recorder *recorder, const struct request *request,
                       const struct response *response, uint64_t now_ns,
                       struct unsent_record *unsent);

/* Add the sending time to the record in @unsent, if any, and store the record if it is slow.
 * Call when a connection has sent all its responses, or has closed. */
void recorder_sent(struct recorder *recorder, struct unsent_record *unsent, uint64_t now_ms);

/* Log how many slow requests the log's rate limit has suppressed. Call periodically. */
void recorder_log_omitted(struct recorder *recorder);

/* Store the audit record of a 401 or 403, or of an audited request that may have had an effect.
 * Also logs deletions and bulk task actions. */
void recorder_audit(struct recorder *recorder, const struct request *request,
                    const struct response *response);
/* Return a record with the common fields filled in. Its strings point into @request. */
struct request_record recorder_describe(const struct request *request,
                                        const struct response *response);
/* Append the token, the status and the other non-empty fields of @record to @line as name=value. */
void recorder_append_fields(struct buffer *line, const struct request_record *record);
/* Add @record and @trace as ECS log fields. The fields point into both arguments. */
void recorder_add_fields(struct log_fields *fields, const struct request_record *record,
                         const struct traceparent *trace);

#endif
