/* Authentication: identifies a request's caller as a client of the local socket, a Holdfast token,
 * a user with a JWT from a configured issuer, another node, or anonymous.
 *
 * Other Authorization values are ignored: proxies forward credentials meant for other services. */
#ifndef HOLDFAST_API_CALLER_H
#define HOLDFAST_API_CALLER_H

#include "api/http/request.h"
#include "storage/nouns/token.h"
#include "storage/state/view.h"

/* An identified caller. Its strings are borrowed from the view, the request, the error or the
 * thread's caches, and are valid only until the next lookup. */
struct caller {
    struct slice name; /* Token or issuer name, "(socket)" or "(node)"; empty if anonymous. */
    struct slice user; /* The user id; empty if the caller is not a user or the JWT has no id. */
    bool is_user;
    bool is_irrevocable; /* The socket or another node: the state does not hold its rights. */
    struct slice rights;
    uint64_t revision;              /* The revision of the token's or issuer's entry. */
    uint64_t expires_at_ms;         /* When the user's JWT expires; 0 for other callers. */
    struct request_voucher voucher; /* The issuer settings and key that accepted a user's JWT. */
    uint64_t missed_revision;       /* The issuer's revision if the JWT's signature failed, or 0. */
    /* Why the credentials grant fewer rights than the client may expect, or NULL. */
    const char *fault;
};

#define CALLER_NODE "(node)" /* The caller name of other nodes. No token can have this name. */

/* Identify the caller of @request. Returns STATUS_NOT_FOUND for an unknown Holdfast token,
 * STATUS_INVALID for a rejected JWT (see @error), STATUS_PERMISSION for a valid token sent
 * unencrypted from another machine, and STATUS_NO_LEADER if this node has no state yet. */
MUST_USE enum status caller_find(const struct request *request, struct view *view,
                                 struct caller *caller, struct error *error);

/* Look up the token that has a secret with @hash. Returns STATUS_NOT_FOUND if there is none, or if
 * it has expired by cluster time or by the clocks of the majority. */
MUST_USE enum status caller_find_token(struct api_thread *thread, struct view *view,
                                       const uint8_t hash[TOKEN_HASH_BYTES], struct caller *caller);

/* Look up the rights of a request without a token. Until an operator creates the token "anonymous",
 * it has all rights if it @is_local or the node trusts its network, and otherwise none. */
MUST_USE enum status caller_find_anonymous(struct api_thread *thread, struct view *view,
                                           bool is_local, struct caller *caller);

/* Get the request's bearer token. Returns false unless it is a Holdfast token ("holdfast_..."). */
bool caller_token(const struct request *request, struct slice *token);

/* True if the request has a bearer token of any kind, valid or not. */
bool caller_has_token(const struct request *request);

#endif
