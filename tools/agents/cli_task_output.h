/* Human-readable output for tasks: their rows, why they are waiting, and how their attempts
 * ended. */
#ifndef HOLDFAST_TOOLS_CLI_TASK_OUTPUT_H
#define HOLDFAST_TOOLS_CLI_TASK_OUTPUT_H

#include "tools/cli/cli_run.h"

void cli_print_tasks(struct cli *cli, const json_t *rows);

/* Add the error messages of the newest unsuccessful tasks among @rows to cli->notes, newest first.
 * @rows must be sorted newest first, or oldest first with --order asc. */
void cli_note_task_errors(struct cli *cli, const json_t *rows);

/* Print all fields of @task, the reason why it is waiting, and its unsuccessful attempts. */
void cli_print_task(struct cli *cli, json_t *task);

/* Print the response of GET agents/{a}/summary. */
void cli_print_summary(struct cli *cli, const json_t *summary);

#endif
