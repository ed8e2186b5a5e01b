/* Downloads an issuer's keys or OpenID configuration. Blocks the caller, which may be any
 * thread. */
#ifndef HOLDFAST_API_KEY_FETCH_H
#define HOLDFAST_API_KEY_FETCH_H

#include <stdatomic.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

#define KEY_FETCH_BYTES (1u << 20)

struct key_fetch {
    const char *url;
    unsigned timeout_ms;
    atomic_bool is_canceled; /* Another thread may set this to abort the fetch within a second. */
    unsigned max_age_s;      /* Output: the max-age of Cache-Control; 0 if there is none. */
};

/* True if @url is https, or http on loopback, so the keys cannot be replaced in transit. */
bool key_fetch_is_protected(struct slice url);

/* Check that @url is valid as an issuer's keys_url. Returns STATUS_INVALID if it is not. */
MUST_USE enum status key_fetch_check_stored(struct slice url, struct error *error);

/* Download fetch->url into @text as UTF-8. The URL must pass key_fetch_is_protected(), and
 * redirects are errors. The caller closes @text. */
MUST_USE enum status key_fetch_run(struct key_fetch *fetch, struct buffer *text,
                                   struct error *error);

#endif
