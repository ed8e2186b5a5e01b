/* Keeps holdfast namespace restore from bringing back erased data that the namespace's records of
 * erasures do not reveal. The archive has the commands that do:
 *
 * - The records are lost if the namespace was deleted or replaced. After a restore of the cluster,
 *   they can be incomplete.
 * - They name a session's last user, but the source may have the session with an earlier one. */
#ifndef HOLDFAST_TOOLS_RESTORE_ERASED_H
#define HOLDFAST_TOOLS_RESTORE_ERASED_H

#include "storage/archive/restore/later.h"
#include "storage/archive/restore/restore.h"
#include "tools/backup/cli_archive.h"
#include "tools/cli/cli_run.h"
#include "tools/tenant/user_set.h"

/* Initialize by zeroing, and release with restore_erased_close(). */
struct restore_erased {
    struct later later;
    bool has_records; /* The namespace has a record of every erasure since the source's time. */
};

/* Find the changes after the point that @restore has reached, whose state is in @directory. Does
 * not read the archive if import_target_check_erasures() suffices. */
enum cli_exit restore_erased_search(struct cli *cli, const char *ns, struct cli_archive *archive,
                                    struct restore *restore, const char *directory,
                                    struct restore_erased *erased);

/* Fail with CLI_CONFLICT if one of @users, or a session that is to be restored, was erased. */
enum cli_exit restore_erased_check(struct cli *cli, const char *ns,
                                   const struct restore_erased *erased,
                                   const struct user_set *users);

void restore_erased_close(struct restore_erased *erased);

#endif
