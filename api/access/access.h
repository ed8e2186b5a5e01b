/* Authorization: decides whether the caller (caller.h) may make a request.
 *
 * Each route specifies the right that it needs (storage/schema/rights.h). The first check uses this
 * node's state. recheck.h checks again if that state was behind. */
#ifndef HOLDFAST_API_ACCESS_H
#define HOLDFAST_API_ACCESS_H

#include "api/http/request.h"
#include "storage/nouns/token.h"
#include "storage/schema/rights.h"

#define ACCESS_UNREADABLE "could not read the permissions for this request; see this node's log"

/* Check that the caller has the right @needed in the request's namespace, and that the request
 * passes host_allow() and foreign_pages_allow(). Sets request->caller. On failure, responds with an
 * error, usually 401 or 403, and returns false. */
MUST_USE bool access_allow(struct request *request, enum right needed);

/* The credentials that authorized a streaming response, kept to recheck them while it is open. */
struct access_grant {
    enum request_link link;
    bool is_local;
    enum right right;
    /* For a caller with partial rights, the revision of its token or issuer; otherwise 0. Any
     * change to such a token ends the grant. */
    uint64_t entry_revision;
    struct request_voucher voucher; /* The issuer settings and key that accepted a user's JWT. */
    uint64_t expires_at_ms;         /* When a user's JWT expires; 0 for other callers. */
    uint8_t issuer_size;
    char issuer[LIMIT_NAMESPACE_BYTES]; /* The name of the issuer of a user's JWT. */
    bool has_token;
    uint8_t token_hash[TOKEN_HASH_BYTES];
    uint8_t ns_size;
    char ns[LIMIT_NAMESPACE_BYTES];
};

void access_grant(const struct request *request, struct access_grant *grant);

/* True if the current tokens and issuers still allow what @grant allowed. */
MUST_USE bool access_lasts(struct api_thread *thread, const struct access_grant *grant);
/* Call @handler if the request is authorized, or else respond with an error. A token may have
 * just been created on another node, so before rejecting one, wait as a read would (key_wait.h)
 * and check again. With consistency=stale, the local state decides. If the wait fails, the
 * response is 503, because the token may be valid. */
void access_call(struct request *request, struct route_handler handler);

/* GET /v1/whoami. */
void whoami_get(struct request *request);

/* True for admin writes (except import batches), backup requests (except another node's continued
 * download), 401s and 403s. access_audit() writes the log line; @address is the client's. */
bool access_is_audited(const struct request *request, const struct response *response);
void access_audit(const struct request *request, const struct response *response,
                  const char *address);

/* The event.outcome field of an audit line in the ECS log format, for the HTTP @status. */
static inline struct slice access_outcome(unsigned status)
{
    if (status == 504) {
        return slice_of_string("unknown");
    }
    return slice_of_string(status < 400 ? "success" : "failure");
}

#endif
