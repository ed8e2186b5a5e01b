/* What one api thread does for each answer: it gives the request its id, counts it, and logs and
 * keeps it if it was slow or is audited (activity.h).
 *
 * Records never contain the id of an end user: a user's token is named by its issuer. */
#ifndef HOLDFAST_API_RECORDER_H
#define HOLDFAST_API_RECORDER_H

#include "api/activity/activity.h"
#include "api/http/request.h"
#include "api/http/traceparent.h"
#include "base/os/log.h"

#define RECORDER_SLOW_MS 500U

/* A smaller answer fits into the buffers of the system, so it does not wait for its client. */
#define RECORDER_LARGE_BYTES (64U << 10)

struct recorder {
    /* Private. */
    struct activity *activity;
    struct activity_counters *counters;
    uint64_t slow_ms;
    uint64_t next_number;
    char id_prefix[8]; /* Random digits. */
    struct log_limit log_limit;
};

/* The record of a large answer that its client has yet to read. Zero it first. */
struct unsent_record {
    /* Private. */
    struct buffer encoded; /* Empty: there is none. */
    uint64_t answered_ms;
    struct traceparent trace;
};

/* Before other threads use @activity. A request is slow if it takes longer than @slow_ms. */
void recorder_init(struct recorder *recorder, struct activity *activity, uint64_t slow_ms);

/* Fill in request->id. */
void recorder_name(struct recorder *recorder, struct request *request);

/* @request gets @response at @now_ns. If that is large, recorder_sent() must follow for @unsent. */
void recorder_answered(struct recorder *recorder, const struct request *request,
                       const struct response *response, uint64_t now_ns,
                       struct unsent_record *unsent);

/* All answers of a connection were sent, or it has ended. */
void recorder_sent(struct recorder *recorder, struct unsent_record *unsent, uint64_t now_ms);

/* Now and then: log how many slow requests got no line of their own. */
void recorder_log_omitted(struct recorder *recorder);

/* recorder_audit.c: log and keep what @request did, if it is audited. */
void recorder_audit(struct recorder *recorder, const struct request *request,
                    const struct response *response);
/* What all records of @request have. It borrows from the request. */
struct request_record recorder_describe(const struct request *request,
                                        const struct response *response);
/* Append the texts of @record that are not empty, as " name=value" for a line of the log. */
void recorder_append_fields(struct buffer *line, const struct request_record *record);
/* Add the same, and @trace, as fields of the ecs format. They borrow from both. */
void recorder_add_fields(struct log_fields *fields, const struct request_record *record,
                         const struct traceparent *trace);

#endif
