/* Turns the result of a write into a response. Any api thread. */
#ifndef HOLDFAST_API_WRITE_RENDER_H
#define HOLDFAST_API_WRITE_RENDER_H

#include "api/http/request.h"
#include "storage/schema/result.h"

enum write_answer {
    WRITE_ANSWER_ROW,     /* Of the one operation. */
    WRITE_ANSWER_LOCATED, /* The same, and Location: the server made the id. */
    WRITE_ANSWER_RESULTS, /* Of a transaction. */
};

/* Render an encoded result; used for fresh ones and replays alike. */
void write_render(const struct request *request, enum write_answer answer, struct slice encoded,
                  struct response *response);
/* The same of one operation that was refused. */
void write_render_refusal(const struct request *request, const struct operation_result *operation,
                          struct response *response);

#endif
