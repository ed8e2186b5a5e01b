/* Asks each node by itself how it is. */
#ifndef HOLDFAST_TOOLS_CLI_PING_H
#define HOLDFAST_TOOLS_CLI_PING_H

#include "tools/cli/cli_run.h"

/* holdfast status --all. */
enum cli_exit run_status_all(struct cli *cli);

#endif
