/* What --initial-cluster says: the nodes that form a cluster together. Pure, any thread. */
#ifndef HOLDFAST_RAFT_INITIAL_CLUSTER_H
#define HOLDFAST_RAFT_INITIAL_CLUSTER_H

#include "raft/model/identity.h"

struct listed_node {
    char name[LIMIT_NAME_BYTES + 1];
    char peer_address[LIMIT_ADDRESS_BYTES + 1]; /* In the form that all nodes write it in. */
};

struct initial_cluster {
    unsigned n;
    struct listed_node nodes[LIMIT_MEMBERS]; /* In the order of the list. */
};

/* Read "n1=HOST:PORT,n2=HOST:PORT,...", between which there may be blanks. STATUS_INVALID: it is
 * malformed. Of all functions that take a @list, too. */
MUST_USE enum status initial_cluster_parse(const char *list, struct initial_cluster *cluster,
                                           struct error *error);

/* Which of the nodes is this one? STATUS_INVALID: none, or it has another address. */
MUST_USE enum status initial_cluster_find_self(const struct initial_cluster *cluster,
                                               const char *name, const char *peer_address,
                                               unsigned *self, struct error *error);

/* The address of node @name. STATUS_NOT_FOUND, without words: it is not in the list. */
MUST_USE enum status initial_cluster_find_address(const char *list, const char *name,
                                                  char peer_address[LIMIT_ADDRESS_BYTES + 1],
                                                  struct error *error);

/* Could a node with these settings form the cluster? STATUS_INVALID: the list does not name it so.
 * STATUS_PERMISSION: another node is not on this machine, and that is not allowed. */
MUST_USE enum status initial_cluster_check(const char *list, const char *name,
                                           const char *peer_address, bool allow_insecure,
                                           struct error *error);

/* Does @list, which may be NULL, name only the node @name? That node then waits for no other. */
bool initial_cluster_is_alone(const char *list, const char *name);

/* Are these exactly the nodes of the list? */
bool initial_cluster_is(const struct initial_cluster *cluster,
                        const struct identity_member *members, unsigned n_members);

enum initial_cluster_fit {
    INITIAL_CLUSTER_SAME,
    INITIAL_CLUSTER_DIFFERS, /* Members came, went or moved since the list was written. */
    INITIAL_CLUSTER_FOREIGN, /* No address and few names are the same: another cluster. */
};

/* How the list fits a cluster of these members. */
MUST_USE enum status initial_cluster_compare(const char *list,
                                             const struct identity_member *members,
                                             unsigned n_members, enum initial_cluster_fit *fit,
                                             struct error *error);

#endif
