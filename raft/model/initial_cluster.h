/* Parses and checks --initial-cluster, the list of nodes that form a new cluster. No I/O;
 * callable from any thread. */
#ifndef HOLDFAST_RAFT_INITIAL_CLUSTER_H
#define HOLDFAST_RAFT_INITIAL_CLUSTER_H

#include "raft/model/identity.h"

struct listed_node {
    char name[LIMIT_NAME_BYTES + 1];
    char peer_address[LIMIT_ADDRESS_BYTES + 1]; /* Normalized, so it is equal on all nodes. */
};

struct initial_cluster {
    unsigned n;
    struct listed_node nodes[LIMIT_MEMBERS]; /* The nodes, in the order they were listed. */
};

/* Parse "n1=HOST:PORT,n2=HOST:PORT,...". Blanks between entries are allowed. A malformed @list
 * gives STATUS_INVALID, here and in the other functions that take a @list and return a status. */
MUST_USE enum status initial_cluster_parse(const char *list, struct initial_cluster *cluster,
                                           struct error *error);

/* Set @self to the index of node @name. STATUS_INVALID if it is not listed, or is listed with an
 * address other than @peer_address. */
MUST_USE enum status initial_cluster_find_self(const struct initial_cluster *cluster,
                                               const char *name, const char *peer_address,
                                               unsigned *self, struct error *error);

/* Get the address of node @name. If it is not listed, returns STATUS_NOT_FOUND without setting
 * @error. */
MUST_USE enum status initial_cluster_find_address(const char *list, const char *name,
                                                  char peer_address[LIMIT_ADDRESS_BYTES + 1],
                                                  struct error *error);

/* Check that a node with these settings can form the cluster. STATUS_INVALID if @list lacks
 * @name with @peer_address. STATUS_PERMISSION if another node has a non-loopback IP address and
 * @allow_insecure is false. */
MUST_USE enum status initial_cluster_check(const char *list, const char *name,
                                           const char *peer_address, bool allow_insecure,
                                           struct error *error);

/* True if @list names only node @name, which then forms a cluster alone. @list may be NULL. */
bool initial_cluster_is_alone(const char *list, const char *name);

/* True if @members are exactly the listed nodes, by name and peer address. */
bool initial_cluster_is(const struct initial_cluster *cluster,
                        const struct identity_member *members, unsigned n_members);

enum initial_cluster_fit {
    INITIAL_CLUSTER_SAME,
    /* Members were added or removed, all their addresses changed, or no member is known yet. */
    INITIAL_CLUSTER_DIFFERS,
    INITIAL_CLUSTER_FOREIGN, /* Another cluster: no address and at most half the names match. */
};

/* Compare @list with a cluster's @members, and set @fit to the result. */
MUST_USE enum status initial_cluster_compare(const char *list,
                                             const struct identity_member *members,
                                             unsigned n_members, enum initial_cluster_fit *fit,
                                             struct error *error);

#endif
