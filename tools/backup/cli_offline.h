/* Shared by the commands that work on the data directory of a stopped node. */
#ifndef HOLDFAST_TOOLS_CLI_OFFLINE_H
#define HOLDFAST_TOOLS_CLI_OFFLINE_H

#include "tools/cli/cli_command.h"

/* STATUS_INVALID: --data-dir is missing. */
MUST_USE enum status cli_offline_check(const struct cli_options *options, struct error *error);

/* The command has ended with @status. Give its files to the owner of @directory, and return the
 * exit code. */
enum cli_exit cli_offline_finish(const char *directory, enum status status, struct error *error);

#endif
