/* holdfastd --dev: a disposable node for development and tests.
 *
 * This process supervises an ordinary node in a child process. So the temporary directory is
 * removed however the node ends, and the node keeps its ports and data when it restarts itself.
 * Call from the main thread, before any other thread starts. */
#ifndef HOLDFAST_DAEMON_DEV_H
#define HOLDFAST_DAEMON_DEV_H

#include "daemon/settings/options.h"

/* Start the node, print its URL when it is ready, and return when it has exited and its
 * directory is removed. Sets *@exit_status to the node's exit status. Returns an error if the node
 * could not be started, or was killed by a signal. */
MUST_USE enum status dev_run(const struct options *options, int *exit_status, struct error *error);

#endif
