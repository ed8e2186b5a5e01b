/* Asks a cluster to add this node: a thread that sends POST /v1/cluster/members to one member after
 * another until the node is a member. A node that forms a cluster meanwhile is left alone, and one
 * that is a member of another cluster than those that it was told of is refused.
 *
 * A temporary member asks again whenever it has no leader, as the cluster may have removed and
 * forgotten it meanwhile.
 *
 * Repeating the request is safe: the node remembers the id that it was offered. Failures are logged
 * and retried, except those that only an operator can fix: on_refused() is told, and the thread
 * ends. */
#ifndef HOLDFAST_DAEMON_JOIN_H
#define HOLDFAST_DAEMON_JOIN_H

#include "base/core/error.h"
#include "raft/node/node.h"

struct join;

struct join_options {
    struct node *node;
    const char *members; /* URLs of APIs: a list. */
    const char *data_directory; /* Its file "rejoin" is removed once the node is a member. */
    const char *name;
    const char *peer_address;
    const char *api_address;
    const char *zone; /* NULL: none. */
    const char *role;
    const char *invitation; /* base/net/invitation.h; NULL: none. */
    bool replaces_lost;     /* It takes the place of a lost member of its name. */
    bool is_temporary;
    struct authority_file *authority; /* The node's; NULL: none. */
    void *data;
    /* Called by the thread, at most once: the cluster will never add this node as it is. */
    void (*on_refused)(void *data, enum node_exit why, const struct error *error);
};

/* STATUS_INVALID, STATUS_IO. Does nothing if the node is a member already. */
MUST_USE enum status join_open(const struct join_options *options, struct join **join,
                               struct error *error);
/* Cancels the current request, within about a second. Accepts NULL. */
void join_close(struct join *join);

#endif
