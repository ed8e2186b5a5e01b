/* Pages of other origins, which a browser keeps from the API unless it says that they may: those of
 * --cors-origin may read, and those of issuers (issuer_origins.h) may do all that their users may.
 */
#ifndef HOLDFAST_API_CORS_H
#define HOLDFAST_API_CORS_H

#include "api/http/request.h"

/* Append the origin @text as browsers send it. STATUS_INVALID: it is none. */
MUST_USE enum status cors_append_origin(struct slice text, struct buffer *origins,
                                        struct error *error);

/* Append the origins in the list @text to @origins as cors_answer() wants them. STATUS_INVALID: one
 * is none. */
MUST_USE enum status cors_parse(const char *text, struct buffer *origins, struct error *error);

/* Tell the browser what the page may do, if it may. @origins: those of --cors-origin. What a
 * browser asks in advance gets another answer for it. */
void cors_answer(const struct buffer *origins, const struct request *request,
                 struct response *response);

#endif
