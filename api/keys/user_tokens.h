/* Authenticates end users by JSON Web Tokens from a configured issuer (storage/nouns/issuer.h).
 *
 * Verification takes longer than most requests, so each api thread caches up to 1024 verified
 * tokens, until they expire or their issuer changes. Invalid tokens cannot evict them. */
#ifndef HOLDFAST_API_USER_TOKENS_H
#define HOLDFAST_API_USER_TOKENS_H

#include "api/http/request.h"
#include "base/core/error.h"
#include "storage/state/view.h"

#define USER_TOKENS_KEPT 1024u

/* An authenticated user. The strings point into the cache, and are valid until the next call. */
struct user {
    struct slice issuer;    /* The name of the issuer's entry. */
    struct slice subject;   /* The user id; empty if the token has none. */
    struct slice claim;     /* The name of the claim that holds the user id. */
    struct slice rights;    /* The rights that the issuer's entry grants. */
    uint64_t revision;      /* The revision of the issuer's entry. */
    uint64_t expires_at_ms; /* The token is accepted for another JWT_GRACE_MS after this. */
    struct request_voucher voucher;
};

struct user_tokens *user_tokens_create(void);
void user_tokens_destroy(struct user_tokens *tokens); /* Accepts NULL. */

/* Set the time for expiry checks; call before each user_tokens_find(). @majority_ms is the
 * voters' wall clock (raft/protocols/cluster_time.h), which is preferred because issuers use real
 * time. While it is unknown (0), the cluster time @now_ms is used instead. */
void user_tokens_set_time(struct user_tokens *tokens, uint64_t majority_ms, uint64_t now_ms);

/* Authenticate the JSON Web Token @text. Returns STATUS_NOT_FOUND if it is not from an issuer of
 * this cluster, and so is presumably meant for another service, or STATUS_PERMISSION if it is
 * rejected. Both set @error. May also fail with STATUS_CORRUPT. */
MUST_USE enum status user_tokens_find(struct user_tokens *tokens, struct view *view,
                                      struct slice text, struct user *user, struct error *error);

/* True if the issuer @name still has the settings and the key that accepted a token earlier.
 * @voucher holds their hashes. */
bool user_tokens_is_vouched(struct user_tokens *tokens, struct view *view, struct slice name,
                            struct request_voucher voucher);

/* After a rejected token: return its issuer's revision if only the signature failed, else 0. */
uint64_t user_tokens_take_miss(struct user_tokens *tokens);

#endif
