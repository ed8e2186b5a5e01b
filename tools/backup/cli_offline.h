/* Shared by the commands that work on the data directory of a stopped node. */
#ifndef HOLDFAST_TOOLS_CLI_OFFLINE_H
#define HOLDFAST_TOOLS_CLI_OFFLINE_H

#include "raft/recovery/offline.h"
#include "tools/cli/cli_run.h"

/* STATUS_INVALID: --data-dir is missing. */
MUST_USE enum status cli_offline_check(const struct cli_options *options, struct error *error);

/* The command has ended with @status. Give its files to the owner of @directory, and return the
 * exit code. */
enum cli_exit cli_offline_finish(const char *directory, enum status status, struct error *error);

/* Print the new cluster in @directory, and how to start its node. */
void cli_offline_print_made(struct cli *cli, const char *directory,
                            const struct offline_made *made);

json_t *cli_offline_facts_to_json(const char *directory, const struct offline_facts *facts);
void cli_offline_append_doubt(struct buffer *out, const struct offline_facts *facts);

/* cli_offline_restore.c */
MUST_USE enum status cli_offline_check_restore(const struct cli_options *options,
                                               struct error *error);
enum cli_exit cli_offline_restore(struct cli *cli);

/* cli_inspect.c */
enum cli_exit cli_inspect(struct cli *cli);

/* offline_inspect() in a process of its own (apart.h). It keeps the owner of the directory. */
MUST_USE enum status cli_offline_inspect(const char *directory, struct offline_facts *facts,
                                         struct error *error);

#endif
