/* Content negotiation with a request's Accept headers (RFC 9110, section 12.5.1). */
#ifndef HOLDFAST_API_ACCEPT_H
#define HOLDFAST_API_ACCEPT_H

#include "api/http/request.h"

enum accept_preference {
    ACCEPT_PREFERS_JSON, /* JSON has the higher q, or the other type is unlisted or has q=0. */
    ACCEPT_EITHER,
    ACCEPT_PREFERS_OTHER
};

/* Compare the client's preference for the media type @other with that for application/json. JSON
 * wins unless @other is listed explicitly. Then the higher "q" wins, and on a tie, @other wins if
 * JSON matches only a wildcard. */
enum accept_preference accept_compare(const struct request *request, const char *other);

#endif
