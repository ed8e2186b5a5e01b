/* What the commands on tokens and on issuers share: both have a name and rights. */
#ifndef HOLDFAST_TOOLS_CLI_ACCESS_H
#define HOLDFAST_TOOLS_CLI_ACCESS_H

#include "tools/cli/cli_run.h"

/* The words in @texts: one in each, or several with commas or blanks between them; "none" for none.
 */
json_t *cli_access_words(const char *const *texts, size_t n);
/* The same for the operands after the name. */
json_t *cli_access_rights(const struct cli *cli);

/* Warn of each namespace that those rights name and that does not exist. Rights may be given
 * before their namespace is created, so this is no failure. */
void cli_access_check_namespaces(struct cli *cli);

/* Print @document, or without -o json only @verb and the name. Takes it. */
void cli_access_print(struct cli *cli, const char *verb, json_t *document);

/* The member @name of @row, a list of words, as a cell. */
void cli_access_add_cell(struct table *table, const json_t *row, const char *name);

#endif
