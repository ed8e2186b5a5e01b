/* Which user sent a JSON Web Token? An issuer of the state (storage/nouns/issuer.h) has to vouch
 * for him.
 *
 * Verifying takes longer than most requests, so each api thread remembers 1024 tokens that were
 * good, until they expire or their issuer is changed. Only good ones get there, so nobody can push
 * them out with others. */
#ifndef HOLDFAST_API_USER_TOKENS_H
#define HOLDFAST_API_USER_TOKENS_H

#include "api/http/request.h"
#include "base/core/error.h"
#include "storage/state/view.h"

#define USER_TOKENS_KEPT 1024u

/* Borrows from the cache, until the next call. */
struct user {
    struct slice issuer;    /* The name of the entry. */
    struct slice subject;   /* Empty: the token names nobody. */
    struct slice claim;     /* The name of the claim with the subject. */
    struct slice rights;    /* As in the row ... */
    uint64_t revision;      /* ... of this revision. */
    uint64_t expires_at_ms; /* The token is taken for JWT_GRACE_MS longer. */
    struct request_voucher voucher;
};

struct user_tokens *user_tokens_create(void);
void user_tokens_destroy(struct user_tokens *tokens); /* Accepts NULL. */

/* Before each user_tokens_find(): node_status.majority_ms and time_ms. Issuers date their tokens by
 * real clocks, so cluster time counts only while the majority clock is 0. */
void user_tokens_set_time(struct user_tokens *tokens, uint64_t majority_ms, uint64_t now_ms);

/* Whose JSON Web Token is @text? STATUS_NOT_FOUND: none that an issuer of this cluster has to do
 * with: the header is meant for somebody else. STATUS_PERMISSION: it is refused. Both say why in
 * @error. STATUS_CORRUPT. */
MUST_USE enum status user_tokens_find(struct user_tokens *tokens, struct view *view,
                                      struct slice text, struct user *user, struct error *error);

/* Does the issuer called @name still vouch for a token that it has accepted? */
bool user_tokens_is_vouched(struct user_tokens *tokens, struct view *view, struct slice name,
                            struct request_voucher voucher);

/* After a refusal: the revision of the token's issuer if only the signature has failed, else 0. */
uint64_t user_tokens_take_miss(struct user_tokens *tokens);

#endif
