/* Downloads an issuer's keys or OpenID configuration. Any thread; blocks. */
#ifndef HOLDFAST_API_KEY_FETCH_H
#define HOLDFAST_API_KEY_FETCH_H

#include <stdatomic.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

#define KEY_FETCH_BYTES (1u << 20)

struct key_fetch {
    const char *url;
    unsigned timeout_ms;
    atomic_bool is_canceled; /* Another thread may set it; that takes effect within a second. */
    unsigned max_age_s;      /* Filled in from Cache-Control; 0: the response has none. */
};

/* Is @url https, or http on this machine? Only then can nobody replace the keys in transit. */
bool key_fetch_is_protected(struct slice url);

/* Can an issuer store @url? STATUS_INVALID with the reason. */
MUST_USE enum status key_fetch_check_stored(struct slice url, struct error *error);

/* Get the body of a protected URL as UTF-8. Redirects are errors. The caller closes @text. */
MUST_USE enum status key_fetch_run(struct key_fetch *fetch, struct buffer *text,
                                   struct error *error);

#endif
