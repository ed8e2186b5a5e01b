/* Shared by the commands that work on the data directory of a stopped node. */
#ifndef HOLDFAST_TOOLS_CLI_OFFLINE_H
#define HOLDFAST_TOOLS_CLI_OFFLINE_H

#include "raft/model/replacement.h"
#include "raft/recovery/offline.h"
#include "tools/cli/cli_run.h"

#define CLI_OFFLINE_ENABLE "sudo systemctl enable --now holdfast"
#define CLI_OFFLINE_LOCAL  "local" /* With --replace: the archive in the data directory. */

/* STATUS_INVALID: --data-dir is missing. */
MUST_USE enum status cli_offline_check(const struct cli_options *options, struct error *error);

/* The command has ended with @status. Give its files to the owner of @directory, and return the
 * exit code. */
enum cli_exit cli_offline_finish(const char *directory, enum status status, struct error *error);

/* Print the new cluster in @directory, and how to start its node. @replaced is where the old node's
 * data has moved, or NULL. */
void cli_offline_print_made(struct cli *cli, const char *directory, const struct offline_made *made,
                            const char *replaced);

/* Does @directory have a key, or name one? */
bool cli_offline_has_authority(const char *directory);

json_t *cli_offline_facts_to_json(const char *directory, const struct offline_facts *facts);
void cli_offline_append_doubt(struct buffer *out, const struct offline_facts *facts);

/* cli_offline_restore.c */
MUST_USE enum status cli_offline_check_restore(const struct cli_options *options,
                                               struct error *error);
enum cli_exit cli_offline_restore(struct cli *cli);

/* Restore @source into @directory, without printing. Where no flag is given, @self and @cluster_id
 * apply, unless they are empty. */
enum cli_exit cli_offline_restore_into(struct cli *cli, const char *source, const char *directory,
                                       const struct identity_member *self, const char *cluster_id,
                                       struct offline_made *made);

/* cli_replace.c */
enum cli_exit cli_restore_in_place(struct cli *cli);

/* For it and for cli_rejoin.c. The first opens --data-dir or its default, calls @run, and keeps the
 * owner of the directory. The second takes the steps after replacement_begin(). */
enum cli_exit cli_replace_run(struct cli *cli, enum replacement_kind kind,
                              enum cli_exit (*run)(struct cli *cli,
                                                   struct replacement *replacement));
enum cli_exit cli_replace_finish(struct cli *cli, struct replacement *replacement);
void cli_replace_warn_of_space(const char *directory);
/* The path of the folder with the old data, for free(). */
char *cli_replace_old_path(const struct replacement *replacement);

/* cli_lineage.c. @cluster_id begins as the node's cluster. If --to-time is before the restore that
 * created it, it becomes the cluster that ran at that time. CLI_USAGE: the choice is uncertain. */
enum cli_exit cli_lineage_choose(struct cli *cli, const char *url,
                                 char cluster_id[IDENTITY_CLUSTER_BYTES + 1]);

/* cli_inspect.c */
enum cli_exit cli_inspect(struct cli *cli);

/* offline_inspect() in a process of its own (apart.h). It keeps the owner of the directory. */
MUST_USE enum status cli_offline_inspect(const char *directory, struct offline_facts *facts,
                                         struct error *error);

#endif
