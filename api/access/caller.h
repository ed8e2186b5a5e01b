/* Who sends a request: someone on this machine who may open the local socket, a token of ours, a
 * user for whom an issuer vouches, another node, or nobody in particular.
 *
 * What else comes in the header Authorization is meant for others: proxies pass it on. */
#ifndef HOLDFAST_API_CALLER_H
#define HOLDFAST_API_CALLER_H

#include "api/http/request.h"
#include "storage/nouns/token.h"
#include "storage/state/view.h"

/* Borrows from the view, the request, the error and the thread, until the next call. */
struct caller {
    struct slice name; /* Of the entry of a token or an issuer, or in brackets; empty: nobody. */
    struct slice user; /* His id; empty: it is no user, or the issuer does not name him. */
    bool is_user;
    struct slice rights;
    uint64_t revision;              /* Of the entry. */
    uint64_t expires_at_ms;         /* Of the token that a user has; 0: of none. */
    struct request_voucher voucher; /* Of a user. */
    uint64_t missed_revision;       /* As in struct request. */
    const char
        *fault; /* Why what it sent gives fewer rights than it may expect; NULL: no reason. */
};

#define CALLER_NODE "(node)" /* No token can be called so. */

/* STATUS_NOT_FOUND: nobody has this token. STATUS_INVALID: it is a user's, and refused for the
 * reason in @error. STATUS_PERMISSION: it came so that others could read it. STATUS_NO_LEADER: not
 * known yet. */
MUST_USE enum status caller_find(const struct request *request, struct view *view,
                                 struct caller *caller, struct error *error);

/* Requests without a token. */
MUST_USE enum status caller_find_anonymous(struct api_thread *thread, struct view *view,
                                           struct caller *caller);

/* The token of ours that it sends; false: none. */
bool caller_token(const struct request *request, struct slice *token);

/* Does it send any, which might be good on a node that knows more? */
bool caller_has_token(const struct request *request);

#endif
