/* Merges the keys fetched from an identity provider with the stored ones.
 *
 * A response may come from a stale cache, so new keys are added immediately but missing keys are
 * removed only later. A stored key that the response lacks is marked with a removal time, in the
 * member KEY_MERGE_MARK. Any node that receives the key again clears the mark. The key is removed
 * when a fetch that began after that time still lacks it. No side effects; thread-safe. */
#ifndef HOLDFAST_API_KEY_MERGE_H
#define HOLDFAST_API_KEY_MERGE_H

#include "base/core/buffer.h"

#define KEY_MERGE_MARK "holdfast_remove_after_ms"

struct key_response {
    struct slice keys;   /* A JWK set or a single JWK, of at most LIMIT_ISSUER_KEYS_BYTES. */
    uint64_t asked_ms;   /* Cluster time at which the fetch began. */
    uint64_t arrived_ms; /* Cluster time at which the fetch ended. */
    unsigned max_age_s;  /* The response's max-age; 0 if it has none. */
};

/* Append to @merged the key set that replaces @stored. Appends nothing if no key or mark
 * changes. If the set would exceed its limits, marked keys are removed early, the earliest
 * first. */
void key_merge(struct slice stored, const struct key_response *response, struct buffer *merged);

/* Return the earliest removal time in @stored, or UINT64_MAX if no key is marked. */
uint64_t key_merge_first_mark(struct slice stored);

#endif
