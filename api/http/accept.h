/* Content negotiation: what the Accept headers of a request prefer (RFC 9110, section 12.5.1). */
#ifndef HOLDFAST_API_ACCEPT_H
#define HOLDFAST_API_ACCEPT_H

#include "api/http/request.h"

enum accept_preference {
    ACCEPT_PREFERS_JSON, /* Also if the other type is refused, or matches only a wildcard. */
    ACCEPT_EITHER,
    ACCEPT_PREFERS_OTHER
};

/* Compares the media type @other with application/json. The higher "q" wins. If both are equal, a
 * type that is named wins over one that matches a wildcard. */
enum accept_preference accept_compare(const struct request *request, const char *other);

#endif
