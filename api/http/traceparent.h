/* The header "traceparent" of W3C Trace Context. Pure, any thread. */
#ifndef HOLDFAST_API_TRACEPARENT_H
#define HOLDFAST_API_TRACEPARENT_H

#include "api/http/request.h"
#include "base/os/log_fields.h"

/* In hexadecimal digits. Both are empty if there is no valid header. */
struct traceparent {
    char trace_id[32 + 1];
    char parent_id[16 + 1]; /* The client's span. */
};

struct traceparent traceparent_parse(struct slice value);

/* A header that is invalid or repeated is ignored. */
struct traceparent traceparent_of(const struct request *request);

/* Add trace.id and span.id, which borrow from @trace. */
void traceparent_add_fields(const struct traceparent *trace, struct log_fields *fields);

#endif
