/* Checks of the target cluster that run before an import. */
#ifndef HOLDFAST_TOOLS_IMPORT_TARGET_H
#define HOLDFAST_TOOLS_IMPORT_TARGET_H

#include "tools/cli/cli_run.h"
#include "tools/tenant/export_file.h"

/* The current settings of a namespace in the cluster. */
struct import_target {
    const char *ns;
    bool exists;
    enum namespace_mode mode;
    uint64_t created_at_ms; /* UINT64_MAX if it is missing. */
    uint64_t quotas[QUOTAS];
};

/* Fetch @ns into @target. A missing namespace returns CLI_OK with target->exists false, and
 * leaves the "not found" message in cli->error. */
enum cli_exit import_target_read(struct cli *cli, const char *ns, struct import_target *target);

/* Fail unless @ns is missing or holds only the remains of a cancelled import. The "already
 * exists" error ends with @advice. On success, *@mode is the import mode to use: "create" or
 * "replace". */
enum cli_exit import_target_check_new(struct cli *cli, const char *ns, const char *advice,
                                      const char **mode);

/* Warn about the settings that @target would lose if a file with @header replaced it. */
void import_target_warn_of_settings(const struct import_target *target,
                                    const struct export_header *header);

/* Fail if an import into @ns is running. */
enum cli_exit import_target_check_idle(struct cli *cli, const char *ns);

/* Set *@n to the number of erasures in @ns that had not finished by @time_ms. */
enum cli_exit import_target_count_erasures(struct cli *cli, const char *ns, uint64_t time_ms,
                                           uint64_t *n);

/* Check whether importing data from @time_ms (0 if unknown) could bring back any of @users who
 * have been erased from @ns since then. If so, fail with a list of the erasures; with
 * --with-erased, only warn. An erasure that was still running at @time_ms counts only if
 * @is_partial, because a full import contains that erasure and runs it again.
 *
 * Pass NULL for @users if @ns is being replaced. The erasures of all users then count, because the
 * replacement deletes the records of those erasures. */
enum cli_exit import_target_check_erasures(struct cli *cli, const char *ns, uint64_t time_ms,
                                           const struct user_set *users, bool is_partial);

#endif
