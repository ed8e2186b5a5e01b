/* Restores individual sessions and items from an export into an open namespace. */
#ifndef HOLDFAST_TOOLS_RESTORE_OBJECTS_H
#define HOLDFAST_TOOLS_RESTORE_OBJECTS_H

#include "tools/cli/cli_run.h"
#include "tools/tenant/export_file.h"

/* List the objects in @file that --session and --items select and that are missing or different
 * in @ns. With --yes, write the missing ones, and with --overwrite also the different ones. Without
 * --yes, set *@needs_yes if there is anything to write. The list can be long, so it is printed
 * directly instead of through cli->out. */
enum cli_exit restore_objects(struct cli *cli, const char *ns, struct export_file *file,
                              bool *needs_yes);

#endif
