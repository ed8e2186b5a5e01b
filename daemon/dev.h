/* holdfastd --dev: a disposable node for development and tests.
 *
 * This process supervises an ordinary node in a child process. So the temporary directory is
 * removed however the node ends, and the node keeps its ports and data when it restarts itself.
 * The main thread, before any other starts. */
#ifndef HOLDFAST_DAEMON_DEV_H
#define HOLDFAST_DAEMON_DEV_H

#include "daemon/settings/options.h"

/* Start the node, print its URL when it is ready, and return when it has ended and its directory
 * is removed. *@exit_status is the node's. An error: it could not be started, or was killed. */
MUST_USE enum status dev_run(const struct options *options, int *exit_status, struct error *error);

#endif
