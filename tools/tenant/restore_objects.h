/* Brings single sessions and items of an export back into an open namespace. */
#ifndef HOLDFAST_TOOLS_RESTORE_OBJECTS_H
#define HOLDFAST_TOOLS_RESTORE_OBJECTS_H

#include "tools/cli/cli_run.h"
#include "tools/tenant/export_file.h"

/* List what --session and --items name in @file and is missing or different in @ns now. With --yes,
 * write it; else *@needs_yes tells whether there is anything to write. The list is printed at once,
 * as it can be long. */
enum cli_exit restore_objects(struct cli *cli, const char *ns, struct export_file *file,
                              bool *needs_yes);

#endif
