/* An invitation is a token that lets one new node with a given name join a cluster until it
 * expires.
 *
 * It is derived from the cluster's authority, so the cluster stores nothing. Each join request
 * proves possession of the invitation without revealing its secret. The leader then connects to the
 * node with that secret as the TLS key, which excludes a man in the middle. Pure functions,
 * callable from any thread. */
#ifndef HOLDFAST_BASE_INVITATION_H
#define HOLDFAST_BASE_INVITATION_H

#include "base/core/limits.h"
#include "base/net/authority.h"

#define INVITATION_PREFIX "holdfastjoin_"
/* Buffer sizes, including the terminating NUL. */
#define INVITATION_TEXT_BYTES  256u
#define INVITATION_PROOF_BYTES 128u

struct invitation {
    char name[LIMIT_NAME_BYTES + 1]; /* Name of the invited node. */
    uint64_t ends_s;                 /* Expiry time, in seconds since 1970. */
    /* Private, except that the caller uses @secret as the TLS pre-shared key. */
    char key[AUTHORITY_ID_BYTES + 1];
    uint8_t secret[TLS_SECRET_BYTES];
};

/* Create an invitation for the node @name, derived from the first key of @authority. */
void invitation_make(const struct authority *authority, const char *name, uint64_t ends_s,
                     struct invitation *invitation);
/* Encode the invitation as text. The text contains the secret, so only the new node may see it. */
void invitation_write(const struct invitation *invitation, char text[INVITATION_TEXT_BYTES]);
/* Parse @text on the node called @name, ignoring white space. Returns STATUS_INVALID if the text
 * is malformed, incomplete or for another name, and STATUS_PERMISSION if it has expired. */
MUST_USE enum status invitation_read(const char *text, const char *name, uint64_t now_s,
                                     struct invitation *invitation, struct error *error);

/* Compute the proof that the new node sends with its join request. It shows possession of the
 * invitation and authenticates @peer_address, which must be spelled as in the request. */
void invitation_prove(const struct invitation *invitation, const char *peer_address,
                      char proof[INVITATION_PROOF_BYTES]);
/* Verify @proof and reconstruct @invitation. Returns STATUS_PERMISSION if invalid or expired. */
MUST_USE enum status invitation_verify(const struct authority *authority, const char *proof,
                                       const char *name, const char *peer_address, uint64_t now_s,
                                       struct invitation *invitation, struct error *error);

/* The pre-shared key identity that the leader passes to tls_connect() to reach the new node. */
void invitation_identify(const struct invitation *invitation,
                         char identity[TLS_IDENTITY_BYTES + 1]);
bool invitation_is_identity(const char *identity);
/* Reconstruct an invitation and its secret from @identity. Returns false if @identity is
 * malformed or names a key that @authority lacks. */
bool invitation_find(const struct authority *authority, const char *identity,
                     struct invitation *invitation);

#endif
