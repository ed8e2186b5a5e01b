/* What the commands ask of a cluster before they import into it. */
#ifndef HOLDFAST_TOOLS_IMPORT_TARGET_H
#define HOLDFAST_TOOLS_IMPORT_TARGET_H

#include "tools/cli/cli_run.h"

enum import_target { TARGET_ANY, TARGET_NEW, TARGET_EXISTING };

/* Fail early if the cluster cannot be used, or the namespace @ns is not as @wanted. If it exists
 * though it must be new, the message ends with @advice. */
enum cli_exit import_target_check(struct cli *cli, const char *ns, enum import_target wanted,
                                  const char *advice);

/* Fail if an import into @ns is running. */
enum cli_exit import_target_check_idle(struct cli *cli, const char *ns);

/* Would data of @time_ms (0: not known) bring back users that @ns has erased since? That is a
 * failure which names the erasures, or with --with-erased a warning. An erasure that was running at
 * that time counts only if @is_partial: a whole namespace contains it, and runs it again. */
enum cli_exit import_target_check_erasures(struct cli *cli, const char *ns, uint64_t time_ms,
                                           bool is_partial);

#endif
