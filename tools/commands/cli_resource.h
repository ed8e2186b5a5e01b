/* Shared by the namespace, token and issuer commands.
 *
 * Each of these resources has a name. Its path is built from the command's group and that name: the
 * group "token" uses /v1/tokens/NAME. */
#ifndef HOLDFAST_TOOLS_CLI_RESOURCE_H
#define HOLDFAST_TOOLS_CLI_RESOURCE_H

#include "tools/cli/cli_run.h"

/* A request for the resource that the first operand names. */
struct client_request cli_resource_request(const struct cli *cli, const char *method);

/* Print @document as JSON, or as one row per member. Releases @document. */
void cli_resource_print(struct cli *cli, json_t *document);

/* GET the resource, honoring --stale and --min-revision. The caller releases *@document. */
enum cli_exit cli_resource_get(struct cli *cli, json_t **document);

/* List the resources of this kind; @print prints a page as a table. @order is the default for
 * --order, or NULL for the server's default. */
enum cli_exit cli_resource_list(struct cli *cli, const char *order,
                                void (*print)(struct cli *cli, const json_t *page));

/* Helper for the @print callback of cli_resource_list(). @headings is NULL-terminated, and
 * @add_row must add one cell per heading. */
void cli_resource_print_page(struct cli *cli, const json_t *page, const char *const *headings,
                             void (*add_row)(struct table *table, const json_t *row));

/* Run the "delete" command for the resource that the first operand names. */
enum cli_exit cli_resource_delete(struct cli *cli);

#endif
