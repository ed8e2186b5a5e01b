/* Parses the W3C Trace Context header "traceparent". No side effects; thread-safe. */
#ifndef HOLDFAST_API_TRACEPARENT_H
#define HOLDFAST_API_TRACEPARENT_H

#include "api/http/request.h"
#include "base/os/log_fields.h"

/* The ids as hexadecimal strings. Both are empty if there is no valid header. */
struct traceparent {
    char trace_id[32 + 1];
    char parent_id[16 + 1]; /* The id of the client's span. */
};

struct traceparent traceparent_parse(struct slice value);

/* Parse the traceparent header of @request. An invalid or repeated header is ignored. */
struct traceparent traceparent_of(const struct request *request);

/* Add the log fields trace.id and span.id. Their values point into @trace. */
void traceparent_add_fields(const struct traceparent *trace, struct log_fields *fields);

#endif
