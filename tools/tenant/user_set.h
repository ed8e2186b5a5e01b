/* The users whose data an import would write, as the short hashes that erasures keep. */
#ifndef HOLDFAST_TOOLS_USER_SET_H
#define HOLDFAST_TOOLS_USER_SET_H

#include "storage/nouns/erasure.h"

/* Zeroed: empty. */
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

/* A @hash that is unknown (0) or invalid can be that of any user. */
static inline bool user_set_may_have(const struct user_set *set, uint64_t hash)
{
    return hash == 0 || hash >= ERASURE_HASHES ? set->has_any
                                               : (set->bits[hash / 8] & 1u << hash % 8) != 0;
}

#endif
