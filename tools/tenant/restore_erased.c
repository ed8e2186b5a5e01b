#include "tools/tenant/restore_erased.h"

#include <stdlib.h>

#include "tools/backup/cli_archive.h"
#include "tools/tenant/import_target.h"

enum cli_exit restore_erased_search(struct cli *cli, const char *ns, struct restore *restore,
                                    struct later *later)
{
    const struct restore_facts *facts = restore_facts(restore);
    struct import_target target;
    const enum cli_exit code = import_target_read(cli, ns, &target);
    enum status status;

    if (code != CLI_OK || target.created_at_ms <= facts->time_ms) {
        return code;
    }
    *later = later_begin(facts->cluster_id, &(struct later_point){.index = facts->index});
    status = restore_search(restore, NULL, later, &cli->error);
    return status == STATUS_OK ? CLI_OK : cli_archive_exit(status);
}

enum cli_exit restore_erased_check(struct cli *cli, const char *ns, const struct later *later,
                                   const struct user_set *users)
{
    char first[TEXT_TIME_BYTES] = "";
    char last[TEXT_TIME_BYTES] = "";
    size_t n_found = 0;
    size_t n;
    struct later_change *changes = later_list(later, &n);

    for (size_t i = 0; i < n; i++) {
        const struct later_change *change = &changes[i];

        if (change->kind == LATER_ERASURE && slice_equals_string(change->name, ns) &&
            user_set_may_have(users, erasure_hash_user(later_operation(change).erasure.user_id))) {
            text_time(change->time_ms, last);
            if (n_found++ == 0) {
                text_time(change->time_ms, first);
            }
        }
    }
    free(changes);
    if (n_found == 0) {
        return CLI_OK;
    }
    return cli_fail(cli, CLI_CONFLICT,
                    "users have since been erased from namespace \"%s\", and their data could be "
                    "restored: choose a later point, or add --with-erased, and erase them again "
                    "afterward (erasures in the archive: %zu, from %s to %s)",
                    ns, n_found, first, last);
}
