/* CSRF protection: prevents web pages of other origins from writing without a token.
 *
 * A browser sends a form or a bodyless POST to any server without a preflight, and only hides the
 * response from the page. Such requests are recognized by Sec-Fetch-Site, which browsers send over
 * HTTPS and to localhost, or else by Origin. Other clients normally send neither header. */
#ifndef HOLDFAST_API_FOREIGN_PAGES_H
#define HOLDFAST_API_FOREIGN_PAGES_H

#include "api/http/request.h"

/* Call after the rights check. Responds 403 and returns false for a write without a token from a
 * page whose origin is neither this server nor one of an issuer's origins. */
MUST_USE bool foreign_pages_allow(struct request *request);

#endif
