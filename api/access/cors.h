/* Cross-origin resource sharing (CORS). Pages from a --cors-origin origin may read. Pages from
 * an issuer's origins (issuer_origins.h) may do everything that their user's rights allow. */
#ifndef HOLDFAST_API_CORS_H
#define HOLDFAST_API_CORS_H

#include "api/http/request.h"

/* Append the origin @text in the form that browsers send. STATUS_INVALID if it is not an origin. */
MUST_USE enum status cors_append_origin(struct slice text, struct buffer *origins,
                                        struct error *error);

/* Parse the list of origins @text into @origins, for cors_answer(). Returns STATUS_INVALID if an
 * element is not an origin. */
MUST_USE enum status cors_parse(const char *text, struct buffer *origins, struct error *error);

/* Add the CORS headers to @response if the request's origin is allowed; for a preflight request,
 * replace the response. @origins is the parsed --cors-origin list. */
void cors_answer(const struct buffer *origins, const struct request *request,
                 struct response *response);

#endif
