/* Decides before startup how the connections to other nodes are encrypted: with the cluster's keys
 * (the authority file), with an invitation, or not at all, if that is safe or explicitly
 * allowed. */
#ifndef HOLDFAST_DAEMON_ENCRYPTION_H
#define HOLDFAST_DAEMON_ENCRYPTION_H

#include "daemon/settings/options.h"
#include "raft/model/identity.h"

/* Set options->authority to the authority file's path, even if it does not exist yet, and set
 * options->makes_authority if this node may create it. Drops an invitation that is no longer
 * needed. Sets *@allows_remote if peers may be on other machines. Returns STATUS_PERMISSION, with
 * remedies, if the setup is unsafe, and other errors for a bad authority file or invitation. */
MUST_USE enum status encryption_prepare(struct options *options, const struct identity *identity,
                                        bool *allows_remote, struct error *error);

/* Create the authority file if options->makes_authority is set and other machines can reach this
 * node. Call this after encryption_prepare(), and before the node is opened. May block on DNS. */
MUST_USE enum status encryption_make_authority(const struct options *options, struct error *error);

#endif
