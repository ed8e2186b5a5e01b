/* Queries each node individually for its health. */
#ifndef HOLDFAST_TOOLS_CLI_PING_H
#define HOLDFAST_TOOLS_CLI_PING_H

#include "tools/cli/cli_run.h"

/* Run holdfast status --all. */
enum cli_exit run_status_all(struct cli *cli);

#endif
