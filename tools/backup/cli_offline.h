/* Shared by the commands that work on the data directory of a stopped node. */
#ifndef HOLDFAST_TOOLS_CLI_OFFLINE_H
#define HOLDFAST_TOOLS_CLI_OFFLINE_H

#include "raft/model/replacement.h"
#include "raft/recovery/offline.h"
#include "tools/cli/cli_run.h"

#define CLI_OFFLINE_ENABLE "sudo systemctl enable --now holdfast"
/* The source operand of restore --replace that selects the node's own archive. */
#define CLI_OFFLINE_LOCAL "local"

/* Returns STATUS_INVALID if --data-dir is missing. */
MUST_USE enum status cli_offline_check(const struct cli_options *options, struct error *error);

/* Finish a command that ended with @status: chown the files that it created as root to the owner
 * of @directory, and return the exit code. */
enum cli_exit cli_offline_finish(const char *directory, enum status status, struct error *error);

/* Describe the new cluster in @directory and how to start its node. @replaced is the path to
 * which the old node's data was moved, or NULL. */
void cli_offline_print_made(struct cli *cli, const char *directory, const struct offline_made *made,
                            const char *replaced);

/* True if @directory contains authority.pem or records the path of an external one. */
bool cli_offline_has_authority(const char *directory);

json_t *cli_offline_facts_to_json(const char *directory, const struct offline_facts *facts);
void cli_offline_append_doubt(struct buffer *out, const struct offline_facts *facts);

/* --- Defined in cli_offline_restore.c --- */
MUST_USE enum status cli_offline_check_restore(const struct cli_options *options,
                                               struct error *error);
enum cli_exit cli_offline_restore(struct cli *cli);

/* Restore @source into @directory without printing the result. @replaced is the node that the new
 * one replaces, or NULL. Unless they are empty, that node's fields and @cluster_id are the defaults
 * for --name, --peer-address, --api-address and --cluster. */
enum cli_exit cli_offline_restore_into(struct cli *cli, const char *source, const char *directory,
                                       const struct replacement *replaced, const char *cluster_id,
                                       struct offline_made *made);

/* --- Defined in cli_replace.c --- */
enum cli_exit cli_restore_in_place(struct cli *cli);

/* Shared by restore --replace and member rejoin. cli_replace_run() opens --data-dir or its
 * default, calls @run, and restores the ownership of the files. After replacement_begin(),
 * cli_replace_finish() moves the old node's files aside and completes the replacement. */
enum cli_exit cli_replace_run(struct cli *cli, enum replacement_kind kind,
                              enum cli_exit (*run)(struct cli *cli,
                                                   struct replacement *replacement));
enum cli_exit cli_replace_finish(struct cli *cli, struct replacement *replacement);
void cli_replace_warn_of_space(const char *directory);
/* The path of the folder that holds the old data. The caller frees it. */
char *cli_replace_old_path(const struct replacement *replacement);

/* Defined in cli_lineage.c. On entry, @cluster_id is the node's cluster. If --to-time precedes
 * the restore that created this cluster, @cluster_id is changed to the cluster that ran at that
 * time. Returns CLI_USAGE if the choice is ambiguous. */
enum cli_exit cli_lineage_choose(struct cli *cli, const char *url,
                                 char cluster_id[IDENTITY_CLUSTER_BYTES + 1]);

/* Run holdfast recover --inspect. Defined in cli_inspect.c. */
enum cli_exit cli_inspect(struct cli *cli);

/* Run offline_inspect() in a child process (apart.h), then restore the ownership of the files. */
MUST_USE enum status cli_offline_inspect(const char *directory, struct offline_facts *facts,
                                         struct error *error);

#endif
