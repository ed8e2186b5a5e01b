/* The earlier state of one namespace, as an export: from an archive, a snapshot or an export. */
#ifndef HOLDFAST_TOOLS_RESTORE_SOURCE_H
#define HOLDFAST_TOOLS_RESTORE_SOURCE_H

#include "tools/cli/cli_run.h"
#include "tools/tenant/export_file.h"

/* Open and check @file, whose name is the source. An archive or a snapshot is restored into a
 * temporary directory, from which the namespace @ns is exported: with --session or --items, only
 * these. The directory is removed in any case. */
enum cli_exit restore_source_open(struct cli *cli, const char *ns, struct export_file *file);
/* The same, but the source must not be an export, and the result is not checked. */
enum cli_exit restore_source_export(struct cli *cli, const char *ns, struct export_file *file);

#endif
