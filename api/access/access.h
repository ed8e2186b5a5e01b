/* May who asks (caller.h) have it?
 *
 * The route of a request says which right it needs (storage/schema/rights.h). What is decided goes
 * by this node's state as it is now, so a node that is cut off from the others goes by what it
 * knew. */
#ifndef HOLDFAST_API_ACCESS_H
#define HOLDFAST_API_ACCESS_H

#include "api/http/request.h"
#include "storage/nouns/token.h"
#include "storage/schema/rights.h"

/* May the request do what needs @needed in its namespace? If not, it is answered: 401 or 403. Fills
 * in request->caller. */
MUST_USE bool access_allow(struct request *request, enum right needed);

/* What a request was allowed, for a body that stays open: tokens change meanwhile. */
struct access_grant {
    enum request_link link;
    enum right right;
    /* Of a token's rights for a part of the namespace, which last only while its entry stays as it
     * was. Else 0. */
    uint64_t entry_revision;
    struct request_voucher voucher; /* Of a user. */
    uint64_t expires_at_ms;         /* Of the token that a user has, whose issuer this is. */
    uint8_t issuer_size;
    char issuer[LIMIT_NAMESPACE_BYTES];
    bool has_token;
    uint8_t token_hash[TOKEN_HASH_BYTES];
    uint8_t ns_size;
    char ns[LIMIT_NAMESPACE_BYTES];
};

void access_grant(const struct request *request, struct access_grant *grant);

/* Would it be allowed now, too? */
MUST_USE bool access_lasts(struct api_thread *thread, const struct access_grant *grant);
/* Call @handler if the request may have it, else answer. A token is refused only when the leader
 * has confirmed that this node is up to date: it may have been made on another node just now. */
void access_call(struct request *request, struct route_handler handler);

/* GET /v1/whoami. */
void whoami_get(struct request *request);

/* Write to the log what is of interest to who looks into what happened: changes of members, tokens
 * and namespaces, reads of all data, and what was refused. @address: the client's. */
bool access_is_audited(const struct request *request, const struct response *response);
void access_audit(const struct request *request, const struct response *response,
                  const char *address);

/* The event.outcome of such a line in the ecs format. */
static inline struct slice access_outcome(unsigned status)
{
    if (status == 504) {
        return slice_of_string("unknown");
    }
    return slice_of_string(status < 400 ? "success" : "failure");
}

#endif
