#include "tools/tenant/import_target.h"

#include <inttypes.h>

#include "base/text/timestamp.h"
#include "tools/tenant/importer.h"

#define NAMED_ERASURES 5u

enum cli_exit import_target_check(struct cli *cli, const char *ns, enum import_target wanted,
                                  const char *advice)
{
    struct client_request request = importer_request(cli, "GET", ns, "");
    json_t *row;
    const enum cli_exit code = cli_send_for_json(cli, &request, &row, NULL);

    if (code != CLI_OK) {
        return code == CLI_NOT_FOUND && wanted != TARGET_EXISTING ? CLI_OK : code;
    }
    json_decref(row);
    return wanted == TARGET_NEW
               ? cli_fail(cli, CLI_CONFLICT, "namespace \"%s\" already exists: %s", ns, advice)
               : CLI_OK;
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

enum cli_exit import_target_check_erasures(struct cli *cli, const char *ns, uint64_t time_ms,
                                           bool is_partial)
{
    struct erasures found = {.since_ms = time_ms, .is_partial = is_partial};
    enum cli_exit code = find_erasures(cli, ns, &found);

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
