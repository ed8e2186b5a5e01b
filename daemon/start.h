/* Before a node starts: all that can be seen without the network is looked at, and the addresses
 * that are told to others are settled. --check-config does no more than this. */
#ifndef HOLDFAST_DAEMON_START_H
#define HOLDFAST_DAEMON_START_H

#include "daemon/settings/options.h"
#include "raft/repair/repair.h"

/* Sets authority to where that file is or will be; and api_advertise and peer_advertise where the
 * node listens on all addresses, as others cannot reach it at 0.0.0.0. Adds to the warnings.
 *
 * STATUS_INVALID, STATUS_PERMISSION and others: a setting, or a file that it names, is wrong.
 * Of the data directory: STATUS_CORRUPT: it is damaged; STATUS_CLOSED: of a node that was removed;
 * STATUS_MISMATCH: of another node or cluster; STATUS_UNSUPPORTED: a later version wrote it. */
MUST_USE enum status start_prepare(struct options *options, struct error *error);

/* The settings that a repair depends on; they borrow from @options. */
struct repair_options start_repair_options(const struct options *options);

/* Can other machines reach the API? May wait for a name server. */
bool start_exposes_api(const struct options *options);

/* After start_prepare(). A list of one would form a cluster at once, so an empty node first asks
 * each address of --join, for up to a second. If a node is ready there, the list is ignored. */
void start_prefer_running_cluster(struct options *options);

#endif
