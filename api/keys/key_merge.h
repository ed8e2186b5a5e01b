/* Combines the keys that a provider has sent with the stored ones.
 *
 * A response may come from a stale cache, so it adds keys immediately and removes them only later.
 * A stored key that it lacks gets the member KEY_MERGE_MARK, with a time. Any node that receives
 * the key again removes that member. The key goes when a response still lacks it after that time.
 *
 * Pure, any thread. */
#ifndef HOLDFAST_API_KEY_MERGE_H
#define HOLDFAST_API_KEY_MERGE_H

#include "base/core/buffer.h"

#define KEY_MERGE_MARK "holdfast_remove_after_ms"

struct key_response {
    struct slice keys;   /* A JWK set or a single JWK, of at most LIMIT_ISSUER_KEYS_BYTES. */
    uint64_t asked_ms;   /* Cluster time at which the fetch began, ... */
    uint64_t arrived_ms; /* ... and ended. */
    unsigned max_age_s;  /* 0: the response has none. */
};

/* Append the set that replaces @stored to @merged; nothing if no key or mark changes. If the limits
 * of a set require it, marked keys go early, the earliest first. */
void key_merge(struct slice stored, const struct key_response *response, struct buffer *merged);

/* The earliest mark in @stored; UINT64_MAX: there is none. */
uint64_t key_merge_first_mark(struct slice stored);

#endif
