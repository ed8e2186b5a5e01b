/* Tasks for people: their rows, why they wait, and how their attempts ended. Members that a node of
 * an earlier version does not send are left out. */
#ifndef HOLDFAST_TOOLS_CLI_TASK_OUTPUT_H
#define HOLDFAST_TOOLS_CLI_TASK_OUTPUT_H

#include "tools/cli/cli_run.h"

void cli_print_tasks(struct cli *cli, const json_t *rows);

/* Add the error messages of the newest unsuccessful tasks among @rows to cli->notes, newest first.
 * @rows are in the order that --order has selected. */
void cli_note_task_errors(struct cli *cli, const json_t *rows);

/* All fields of one task, then why it waits, then its earlier attempts. */
void cli_print_task(struct cli *cli, json_t *task);

/* The answer of GET agents/{a}/summary. */
void cli_print_summary(struct cli *cli, const json_t *summary);

#endif
