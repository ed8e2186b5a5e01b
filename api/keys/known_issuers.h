/* The issuers of the state (storage/nouns/issuer.h) as one thread remembers them, with their keys
 * read.
 */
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
    uint64_t terms; /* A hash of the entry without its keys and their URL. */
    /* Private. */
    struct jwt_keys *keys; /* NULL: not read yet. */
};

/* An empty one is zeroed. */
struct known_issuers {
    unsigned n;
    uint64_t revision; /* Changes whenever any issuer does. */
    /* Private. */
    struct known_issuer **list; /* In the order of their names. */
};

void known_issuers_close(struct known_issuers *issuers);

/* Bring them up to date. @forget is called for each that was changed or removed, just before it is
 * gone; the others stay where they are. STATUS_CORRUPT. */
typedef void (*known_issuer_cb)(void *data, const struct known_issuer *issuer);
MUST_USE enum status known_issuers_refresh(struct known_issuers *issuers, struct view *view,
                                           known_issuer_cb forget, void *data);

/* Whose token is it by what it says? Of several, the first by name. STATUS_NOT_FOUND: it is by
 * none. STATUS_PERMISSION: it is by one, but for somebody else. Both say why in @error. */
MUST_USE enum status known_issuers_find(struct known_issuers *issuers, const struct jwt *jwt,
                                        struct known_issuer **issuer, struct error *error);

/* Those of @issuer, out of @view; NULL: this program can use none of them. */
const struct jwt_keys *known_issuer_keys(struct known_issuer *issuer, struct view *view);

#endif
