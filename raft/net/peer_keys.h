/* How nodes show each other that they are of one cluster: by the keys of its authority, on
 * encrypted connections; a node that joins may have an invitation instead.
 *
 * Without either, connections are plain, and limited to this machine unless the operator allows
 * more. A node with an authority accepts only encrypted connections, over loopback too, with two
 * exceptions: --allow-insecure-peers is set, or it started without the authority. Such a node tries
 * to encrypt first, so a running cluster can get its authority one node after the other.
 *
 * A node with an invitation accepts one connection: that of a leader with the invitation's secret,
 * which brings the authority together with the offer of a place. Any thread. */
#ifndef HOLDFAST_RAFT_PEER_KEYS_H
#define HOLDFAST_RAFT_PEER_KEYS_H

#include "base/net/authority_file.h"
#include "base/net/invitation.h"

/* Written before other threads use it. */
struct peer_keys {
    struct authority_file *authority; /* NULL: there never is one. */
    struct invitation invitation;     /* Of a node that joins; without a name: none. */
    bool allows_insecure;             /* Plain connections may leave this machine, ... */
    bool began_open; /* ... or stay on it: there was no authority at the start. Until the next one,
                        members that have none yet are reached. */
};

/* Are connections encrypted? @keys may be NULL: they are plain and stay on this machine, as without
 * an authority. */
bool peer_keys_exist(const struct peer_keys *keys);
/* May a connection be plain? */
bool peer_keys_allow_plain(const struct peer_keys *keys, bool is_loopback);

/* Connect by one key after the other, @attempt from 0 on; NULL: there are no more. @invitation: the
 * one of the node that is to be reached (invitation_identify()), which comes first, or "". */
struct tls *peer_keys_connect(const struct peer_keys *keys, const char *invitation,
                              unsigned attempt);
/* The secret by which another node connects. False: there is none of that name. */
bool peer_keys_find(const struct peer_keys *keys, struct slice identity,
                    uint8_t secret[TLS_SECRET_BYTES]);
/* Would a connection by this key still be made? */
bool peer_keys_hold(const struct peer_keys *keys, const char *identity);

#endif
