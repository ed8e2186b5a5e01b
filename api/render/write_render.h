/* Turns the result of a write into a response. Callable from any api thread. */
#ifndef HOLDFAST_API_WRITE_RENDER_H
#define HOLDFAST_API_WRITE_RENDER_H

#include "api/http/request.h"
#include "storage/schema/result.h"

enum write_answer {
    WRITE_ANSWER_ROW,     /* The row that the single operation produced. */
    WRITE_ANSWER_LOCATED, /* That row, and a Location header for the server-generated id. */
    WRITE_ANSWER_RESULTS, /* The results of all operations of a transaction. */
};

/* Render an encoded result as a response, for both new writes and idempotent replays. */
void write_render(const struct request *request, enum write_answer answer, struct slice encoded,
                  struct response *response);
/* Render the error response for one rejected operation. */
void write_render_refusal(const struct request *request, const struct operation_result *operation,
                          struct response *response);

#endif
