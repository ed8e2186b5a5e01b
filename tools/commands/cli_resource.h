/* What the commands on namespaces, tokens and issuers share.
 *
 * Each of these has a name and lives at /v1/KINDs/NAME, where KIND is the group of the command. */
#ifndef HOLDFAST_TOOLS_CLI_RESOURCE_H
#define HOLDFAST_TOOLS_CLI_RESOURCE_H

#include "tools/cli/cli_run.h"

/* A request for the resource that the first operand names. */
struct client_request cli_resource_request(const struct cli *cli, const char *method);

/* Print @document as JSON, or its members in rows. Takes it. */
void cli_resource_print(struct cli *cli, json_t *document);

/* GET the resource, with the flags of reads. The caller releases *@document. */
enum cli_exit cli_resource_get(struct cli *cli, json_t **document);

/* List all resources of the kind; @print makes the table of a page. @order: without --order; NULL:
 * as the server likes. */
enum cli_exit cli_resource_list(struct cli *cli, const char *order,
                                void (*print)(struct cli *cli, const json_t *page));

/* For such a @print: @add_row adds a cell for each of @headings, which end with NULL. */
void cli_resource_print_page(struct cli *cli, const json_t *page, const char *const *headings,
                             void (*add_row)(struct table *table, const json_t *row));

/* The command that deletes the resource. */
enum cli_exit cli_resource_delete(struct cli *cli);

#endif
