/* Checks before a node starts. start_prepare(), which --check-config also runs, validates the
 * settings without using the network, and determines the addresses to advertise. */
#ifndef HOLDFAST_DAEMON_START_H
#define HOLDFAST_DAEMON_START_H

#include "daemon/settings/options.h"
#include "raft/repair/repair.h"

/* Validate and complete @options. Sets authority to the path of the authority file, even if it does
 * not exist yet. Sets api_advertise and peer_advertise if the node listens on a wildcard address
 * such as 0.0.0.0, which others cannot connect to. Appends to options->warnings.
 *
 * These errors concern the data directory: STATUS_CORRUPT if it is damaged, STATUS_CLOSED if its
 * node was removed, STATUS_MISMATCH if it belongs to another node or cluster, and
 * STATUS_UNSUPPORTED if a later version wrote it. Others, such as STATUS_INVALID and
 * STATUS_PERMISSION, mean that a setting or a file that it names is wrong. */
MUST_USE enum status start_prepare(struct options *options, struct error *error);

/* The settings that a repair depends on; they borrow from @options. */
struct repair_options start_repair_options(const struct options *options);

/* True if other machines can reach the API. May block on DNS. */
bool start_exposes_api(const struct options *options);

/* An empty node whose --initial-cluster lists only itself would form a new cluster immediately.
 * So probe each --join address first, for up to a second each, and ignore --initial-cluster if a
 * ready node responds. Call this after start_prepare(). */
void start_prefer_running_cluster(struct options *options);

#endif
