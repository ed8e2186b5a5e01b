/* Shared by the token and issuer commands: both resources have a name and rights. */
#ifndef HOLDFAST_TOOLS_CLI_ACCESS_H
#define HOLDFAST_TOOLS_CLI_ACCESS_H

#include "tools/cli/cli_run.h"

/* Split @texts at commas and whitespace into a JSON array of words. The single word "none"
 * yields an empty array. */
json_t *cli_access_words(const char *const *texts, size_t n);
/* The rights in the operands after the name, split as by cli_access_words(). */
json_t *cli_access_rights(const struct cli *cli);

/* Warn about each nonexistent namespace in the rights operands. This is not an error, because
 * rights may be granted before their namespace is created. */
void cli_access_check_namespaces(struct cli *cli);

/* With -o json, print @document. Otherwise print @verb and the resource's name, such as "created
 * web". Releases @document. */
void cli_access_print(struct cli *cli, const char *verb, json_t *document);

/* Add the string array @name of @row as one cell, joined by spaces. */
void cli_access_add_cell(struct table *table, const json_t *row, const char *name);

#endif
