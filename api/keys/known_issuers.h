/* One thread's cache of the issuers (storage/nouns/issuer.h) and their parsed keys. */
#ifndef HOLDFAST_API_KNOWN_ISSUERS_H
#define HOLDFAST_API_KNOWN_ISSUERS_H

#include "api/keys/jwt.h"
#include "storage/state/view.h"

struct known_issuer {
    struct buffer name;
    struct buffer issuer;
    struct buffer audiences;
    struct buffer audience_claim;
    struct buffer subject;
    struct buffer rights;
    uint64_t revision;
    uint64_t terms; /* Hash of the issuer's settings, excluding its keys and keys_url. */
    /* Private. */
    struct jwt_keys *keys; /* Parsed on first use; NULL until then. */
};

/* A zeroed struct is an empty cache. */
struct known_issuers {
    unsigned n;
    uint64_t revision; /* Changes whenever any issuer does. */
    /* Private. */
    struct known_issuer **list; /* Sorted by name. */
};

void known_issuers_close(struct known_issuers *issuers);

/* Update the cache from @view. @forget is called for each changed or removed issuer just before
 * it is freed; pointers to the other issuers stay valid. May fail with STATUS_CORRUPT. */
typedef void (*known_issuer_cb)(void *data, const struct known_issuer *issuer);
MUST_USE enum status known_issuers_refresh(struct known_issuers *issuers, struct view *view,
                                           known_issuer_cb forget, void *data);

/* Find the first issuer, in name order, that matches the token's unverified "iss" and audience.
 * Returns STATUS_NOT_FOUND if none matches "iss", or STATUS_PERMISSION if only the audience
 * differs. In both cases, @error has the reason. */
MUST_USE enum status known_issuers_find(struct known_issuers *issuers, const struct jwt *jwt,
                                        struct known_issuer **issuer, struct error *error);

/* Return the keys of @issuer, parsed from @view on first use, or NULL if none is usable. */
const struct jwt_keys *known_issuer_keys(struct known_issuer *issuer, struct view *view);

#endif
