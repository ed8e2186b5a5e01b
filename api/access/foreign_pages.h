/* Keeps web pages of other origins from writing without a token.
 *
 * A browser sends a POST without a body, or a form, to any server without a preflight. It only
 * hides the response from the page. But it says where the request comes from: in Sec-Fetch-Site
 * over HTTPS and to localhost, and in Origin everywhere. Other programs send neither. */
#ifndef HOLDFAST_API_FOREIGN_PAGES_H
#define HOLDFAST_API_FOREIGN_PAGES_H

#include "api/http/request.h"

/* For a request that has the right it needs. False: it is a write without a token from a page that
 * is neither of this server nor of an issuer, and it was answered with 403. */
MUST_USE bool foreign_pages_allow(struct request *request);

#endif
