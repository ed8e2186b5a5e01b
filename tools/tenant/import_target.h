/* What the commands ask of a cluster before they import into it. */
#ifndef HOLDFAST_TOOLS_IMPORT_TARGET_H
#define HOLDFAST_TOOLS_IMPORT_TARGET_H

#include "tools/cli/cli_run.h"
#include "tools/tenant/export_file.h"

/* A namespace as the cluster shows it. */
struct import_target {
    const char *ns;
    bool exists;
    enum namespace_mode mode;
    uint64_t quotas[QUOTAS];
};

/* A missing namespace is not a failure, but cli->error then describes it. */
enum cli_exit import_target_read(struct cli *cli, const char *ns, struct import_target *target);

/* Fail unless @ns is missing or only holds the remains of a cancelled import. The message then ends
 * with @advice. *@mode is the mode of the import that creates it. */
enum cli_exit import_target_check_new(struct cli *cli, const char *ns, const char *advice,
                                      const char **mode);

/* Warn of the settings that @target loses if a file with @header replaces it. */
void import_target_warn_of_settings(const struct import_target *target,
                                    const struct export_header *header);

/* Fail if an import into @ns is running. */
enum cli_exit import_target_check_idle(struct cli *cli, const char *ns);

/* Would data of @time_ms (0: not known) bring back any of @users that @ns has erased since? That is
 * a failure which names the erasures, or with --with-erased a warning. An erasure that was running
 * at that time counts only if @is_partial: a whole namespace contains it, and runs it again.
 *
 * @users is NULL if @ns is replaced. All erasures then count, because their records are deleted. */
enum cli_exit import_target_check_erasures(struct cli *cli, const char *ns, uint64_t time_ms,
                                           const struct user_set *users, bool is_partial);

#endif
