/* An invitation: a text by which one new node, of one name, can join a cluster until some time.
 *
 * It is made from the cluster's authority and stored nowhere. The new node shows with each request
 * that it has it, without giving its secret away, and the leader connects to it by that secret; so
 * nobody between them can take part. Pure functions, any thread. */
#ifndef HOLDFAST_BASE_INVITATION_H
#define HOLDFAST_BASE_INVITATION_H

#include "base/core/limits.h"
#include "base/net/authority.h"

#define INVITATION_PREFIX "holdfastjoin_"
/* With NUL. */
#define INVITATION_TEXT_BYTES  256u
#define INVITATION_PROOF_BYTES 128u

struct invitation {
    char name[LIMIT_NAME_BYTES + 1]; /* Of the new node. */
    uint64_t ends_s;                 /* Since 1970. */
    /* Private. */
    char key[AUTHORITY_ID_BYTES + 1];
    uint8_t secret[TLS_SECRET_BYTES];
};

/* By the first key of @authority. */
void invitation_make(const struct authority *authority, const char *name, uint64_t ends_s,
                     struct invitation *invitation);
/* The text, for the new node alone. */
void invitation_write(const struct invitation *invitation, char text[INVITATION_TEXT_BYTES]);
/* Read it on the node @name; white space is passed over. STATUS_INVALID: it is none, or not whole,
 * or for another name. STATUS_PERMISSION: it has ended. */
MUST_USE enum status invitation_read(const char *text, const char *name, uint64_t now_s,
                                     struct invitation *invitation, struct error *error);

/* What the new node sends with its request to be added: that it has the invitation, and is reached
 * at @peer_address, which is as in the request. */
void invitation_prove(const struct invitation *invitation, const char *peer_address,
                      char proof[INVITATION_PROOF_BYTES]);
/* Is that so? Gives the invitation. STATUS_PERMISSION: no, or it has ended. */
MUST_USE enum status invitation_verify(const struct authority *authority, const char *proof,
                                       const char *name, const char *peer_address, uint64_t now_s,
                                       struct invitation *invitation, struct error *error);

/* The name of its secret between the leader and the new node (tls_connect()). */
void invitation_identify(const struct invitation *invitation,
                         char identity[TLS_IDENTITY_BYTES + 1]);
bool invitation_is_identity(const char *identity);
/* Make it again from such a name. False: @authority has not made it. */
bool invitation_find(const struct authority *authority, const char *identity,
                     struct invitation *invitation);

#endif
