/* The set of users whose data an import would write, as a bitmap of the short user hashes that
 * erasure records store. */
#ifndef HOLDFAST_TOOLS_USER_SET_H
#define HOLDFAST_TOOLS_USER_SET_H

#include "storage/nouns/erasure.h"

/* A zeroed struct is an empty set. */
struct user_set {
    bool has_any;
    uint8_t bits[ERASURE_HASHES / 8];
};

/* An empty @user_id is ignored. */
static inline void user_set_add(struct user_set *set, struct slice user_id)
{
    if (user_id.size > 0) {
        const uint64_t hash = erasure_hash_user(user_id);

        set->bits[hash / 8] |= (uint8_t)(1u << hash % 8);
        set->has_any = true;
    }
}

/* True if @set may contain a user with this @hash. An unknown (0) or invalid @hash matches any
 * set that is not empty. */
static inline bool user_set_may_have(const struct user_set *set, uint64_t hash)
{
    return hash == 0 || hash >= ERASURE_HASHES ? set->has_any
                                               : (set->bits[hash / 8] & 1u << hash % 8) != 0;
}

#endif
