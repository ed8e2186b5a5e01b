/* The keys with which nodes authenticate each other on encrypted connections: those of the
 * cluster's authority or, for a joining node, an invitation. Any thread may call these functions.
 *
 * Without either, connections are plain, and limited to this machine unless the operator allows
 * more. A node with an authority accepts only encrypted connections, even over loopback, unless
 * --allow-insecure-peers is set or it started without any key. In those cases it still tries
 * encryption first, so a running cluster can be given an authority one node at a time.
 *
 * Until an invited node has the authority, it accepts only the invitation's secret. The leader
 * connects with that secret, and delivers the authority together with its offer of membership. */
#ifndef HOLDFAST_RAFT_PEER_KEYS_H
#define HOLDFAST_RAFT_PEER_KEYS_H

#include "base/net/authority_file.h"
#include "base/net/invitation.h"

/* Initialize this struct before other threads use it, and do not change it afterwards. */
struct peer_keys {
    struct authority_file *authority; /* NULL if this node never has an authority. */
    struct invitation invitation;     /* A joining node's invitation; unset if its name is empty. */
    bool allows_insecure;             /* Plain connections are allowed, even to other machines. */
    /* The node started without keys. Until it restarts, plain loopback connections stay allowed,
     * so that it can reach members that have no authority yet. */
    bool began_open;
};

/* True if the node has an authority or an invitation. In all these functions, @keys may be NULL,
 * which means no keys, and plain connections over loopback only. */
bool peer_keys_exist(const struct peer_keys *keys);
/* True if an unencrypted connection is allowed. */
bool peer_keys_allow_plain(const struct peer_keys *keys, bool is_loopback);

/* Start a TLS connection with the key for @attempt, counted from 0; NULL if no keys are left.
 * @invitation is the target node's invitation_identify() or "". If given, it is tried first. */
struct tls *peer_keys_connect(const struct peer_keys *keys, const char *invitation,
                              unsigned attempt);
/* Look up the secret for an incoming connection's key @identity. Returns false if it is unknown. */
bool peer_keys_find(const struct peer_keys *keys, struct slice identity,
                    uint8_t secret[TLS_SECRET_BYTES]);
/* True if this node still has the key named @identity. */
bool peer_keys_hold(const struct peer_keys *keys, const char *identity);

#endif
