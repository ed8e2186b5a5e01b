/* Keeps holdfast namespace restore from bringing back erased users if the namespace has lost its
 * records of the erasures, because it was deleted or replaced. The archive still has the commands.
 */
#ifndef HOLDFAST_TOOLS_RESTORE_ERASED_H
#define HOLDFAST_TOOLS_RESTORE_ERASED_H

#include "storage/archive/restore/later.h"
#include "storage/archive/restore/restore.h"
#include "tools/cli/cli_run.h"
#include "tools/tenant/user_set.h"

/* Fill the zeroed @later with the changes after the point that @restore has reached. Does nothing
 * if the cluster has had @ns since then, because import_target_check_erasures() covers that. */
enum cli_exit restore_erased_search(struct cli *cli, const char *ns, struct restore *restore,
                                    struct later *later);

/* Fail with CLI_CONFLICT if @later erases one of @users from @ns. */
enum cli_exit restore_erased_check(struct cli *cli, const char *ns, const struct later *later,
                                   const struct user_set *users);

#endif
