#include "tools/tenant/import_target.h"

#include <inttypes.h>

#include "base/text/timestamp.h"
#include "tools/tenant/importer.h"

#define NAMED_ERASURES 5u

enum cli_exit import_target_read(struct cli *cli, const char *ns, struct import_target *target)
{
    struct client_request request = importer_request(cli, "GET", ns, "");
    json_t *row;
    const enum cli_exit code = cli_send_for_json(cli, &request, &row, NULL);

    *target =
        (struct import_target){.ns = ns, .exists = code == CLI_OK, .created_at_ms = UINT64_MAX};
    if (code != CLI_OK) {
        return code == CLI_NOT_FOUND ? CLI_OK : code;
    }
    if (!timestamp_parse(cli_text_of(row, "created_at"), &target->created_at_ms)) {
        target->created_at_ms = UINT64_MAX;
    }
    if (strcmp(cli_text_of(row, "mode"), "importing") == 0) {
        target->mode = NAMESPACE_IMPORTING;
    } else if (strcmp(cli_text_of(row, "mode"), "read-only") == 0) {
        target->mode = NAMESPACE_READ_ONLY;
    }
    for (enum quota quota = 0; quota < QUOTAS; quota++) {
        target->quotas[quota] =
            (uint64_t)cli_number_of(json_object_get(row, "quotas"), quota_name(quota));
    }
    json_decref(row);
    return CLI_OK;
}

enum cli_exit import_target_check_new(struct cli *cli, const char *ns, const char *advice,
                                      const char **mode)
{
    struct import_target target;
    /* Check for a running import before reading the namespace's mode. In the other order, an import
     * could finish between the two requests. The mode "importing" without a running import would
     * then look like a cancelled import, and the finished namespace would be replaced. */
    enum cli_exit code = import_target_check_idle(cli, ns);

    if (code == CLI_OK) {
        code = import_target_read(cli, ns, &target);
    }
    if (code != CLI_OK) {
        return code;
    }
    if (target.exists && target.mode != NAMESPACE_IMPORTING) {
        return cli_fail(cli, CLI_CONFLICT, "namespace \"%s\" already exists: %s", ns, advice);
    }
    *mode = target.exists ? "replace" : "create";
    return CLI_OK;
}

void import_target_warn_of_settings(const struct import_target *target,
                                    const struct export_header *header)
{
    static const enum cli_flag flags[QUOTAS] = {
        [QUOTA_BYTES] = CLI_MAX_BYTES,
        [QUOTA_TASKS] = CLI_MAX_TASKS,
        [QUOTA_WRITES] = CLI_WRITES_PER_S,
        [QUOTA_ANSWER_BYTES] = CLI_MAX_ANSWER_BYTES,
    };
    struct buffer lost = BUFFER_EMPTY;

    for (enum quota quota = 0; quota < QUOTAS; quota++) {
        const char *flag = cli_flags[flags[quota]].name;

        if (target->quotas[quota] != 0 && target->quotas[quota] != header->quotas[quota]) {
            buffer_append_format(&lost, " --%s %" PRIu64, flag, target->quotas[quota]);
        }
    }
    if (target->mode == NAMESPACE_READ_ONLY) {
        buffer_append_string(&lost, " --mode read-only");
    }
    if (lost.size > 0) {
        cli_warn("a replaced namespace is open and has the quotas of the source; to get its "
                 "current settings back afterward, run holdfast namespace patch %s%.*s",
                 target->ns, (int)lost.size, (const char *)lost.data);
    }
    buffer_close(&lost);
}

enum cli_exit import_target_check_idle(struct cli *cli, const char *ns)
{
    struct client_request request = importer_request(cli, "GET", ns, "/import");
    json_t *import;
    enum cli_exit code = cli_send_for_json(cli, &request, &import, NULL);

    if (code != CLI_OK) {
        return code == CLI_NOT_FOUND ? CLI_OK : code;
    }
    if (strcmp(cli_text_of(import, "status"), "running") == 0) {
        code = cli_fail(cli, CLI_CONFLICT,
                        "another import into namespace \"%s\" is running (last activity at %s): "
                        "wait for it to finish, or run holdfast namespace cancel-import %s",
                        ns, cli_text_of(import, "updated_at"), ns);
    }
    json_decref(import);
    return code;
}

struct erasures {
    uint64_t since_ms;
    const struct user_set *users;
    bool is_partial;
    uint64_t n;
    struct buffer names;
};

static void note_erasure(struct erasures *found, const json_t *row)
{
    uint64_t at_ms;

    if (timestamp_parse(cli_text_of(row, found->is_partial ? "purged_at" : "requested_at"),
                        &at_ms) &&
        at_ms < found->since_ms) {
        return;
    }
    if (found->users != NULL &&
        !user_set_may_have(found->users, (uint64_t)cli_number_of(row, "user_hash"))) {
        return;
    }
    if (++found->n <= NAMED_ERASURES) {
        buffer_append_format(&found->names, "%s%s at %s", found->n == 1 ? "" : ", ",
                             cli_text_of(row, "id"), cli_text_of(row, "requested_at"));
    }
}

static enum cli_exit find_erasures(struct cli *cli, const char *ns, struct erasures *found)
{
    enum cli_exit code;
    json_t *page = NULL;

    do {
        struct client_request request = importer_request(cli, "GET", ns, "/erasures");

        if (page != NULL) {
            cli_add_query(&request, "cursor", cli_text_of(page, "next_cursor"));
            json_decref(page);
        }
        code = cli_send_for_json(cli, &request, &page, NULL);
        if (code != CLI_OK) {
            return code == CLI_NOT_FOUND ? CLI_OK : code;
        }
        for (size_t i = 0; i < json_array_size(json_object_get(page, "items")); i++) {
            note_erasure(found, json_array_get(json_object_get(page, "items"), i));
        }
    } while (json_is_string(json_object_get(page, "next_cursor")));
    json_decref(page);
    return CLI_OK;
}

enum cli_exit import_target_count_erasures(struct cli *cli, const char *ns, uint64_t time_ms,
                                           uint64_t *n)
{
    struct erasures found = {.since_ms = time_ms, .is_partial = true};
    const enum cli_exit code = find_erasures(cli, ns, &found);

    *n = found.n;
    buffer_close(&found.names);
    return code;
}

enum cli_exit import_target_check_erasures(struct cli *cli, const char *ns, uint64_t time_ms,
                                           const struct user_set *users, bool is_partial)
{
    struct erasures found = {.since_ms = time_ms, .users = users, .is_partial = is_partial};
    struct import_target target;
    enum cli_exit code = import_target_read(cli, ns, &target);

    if (code != CLI_OK || !target.exists) {
        return code;
    }
    /* Skip the check: an unfinished import has already deleted the namespace's erasure records. */
    if (target.mode == NAMESPACE_IMPORTING) {
        if (users != NULL) {
            cli_warn("the erasures of namespace \"%s\" cannot be checked during its import", ns);
        }
        return CLI_OK;
    }
    code = find_erasures(cli, ns, &found);
    if (found.n > NAMED_ERASURES) {
        buffer_append_format(&found.names, ", and %" PRIu64 " more", found.n - NAMED_ERASURES);
    }
    buffer_append_byte(&found.names, '\0');
    if (code == CLI_OK && found.n > 0 && cli_given(cli->options, CLI_WITH_ERASED)) {
        cli_warn("data of erased users may be restored; erase them again (erasures: %s)",
                 (const char *)found.names.data);
    } else if (code == CLI_OK && found.n > 0) {
        code =
            cli_fail(cli, CLI_CONFLICT,
                     "users have since been erased from namespace \"%s\", and their data could be "
                     "restored: add --with-erased, and erase them again afterward (erasures: %s)",
                     ns, (const char *)found.names.data);
    }
    buffer_close(&found.names);
    return code;
}
