/* What encrypts the connections between this node and the others, as far as it can be seen before a
 * node starts: the cluster's keys, an invitation, or nothing, if that is safe or was asked for. */
#ifndef HOLDFAST_DAEMON_ENCRYPTION_H
#define HOLDFAST_DAEMON_ENCRYPTION_H

#include "daemon/settings/options.h"
#include "raft/model/identity.h"

/* Sets authority to where that file is or will be, and makes_authority; takes away an invitation
 * that is of no use any more. *@allows_remote: the other nodes may be on other machines.
 * STATUS_PERMISSION: it would be unsafe, with the ways out; others: a file or an invitation is
 * wrong. */
MUST_USE enum status encryption_prepare(struct options *options, const struct identity *identity,
                                        bool *allows_remote, struct error *error);

/* After it, and before the node is opened: make the authority, if makes_authority says so and other
 * machines can reach this node. May wait for a name server. */
MUST_USE enum status encryption_make_authority(const struct options *options, struct error *error);

#endif
