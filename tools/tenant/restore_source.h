/* Provides an earlier state of one namespace as an export, from an archive, a snapshot or an
 * export file. */
#ifndef HOLDFAST_TOOLS_RESTORE_SOURCE_H
#define HOLDFAST_TOOLS_RESTORE_SOURCE_H

#include "tools/cli/cli_run.h"
#include "tools/tenant/export_file.h"

/* Open and validate the source file->name. An archive or snapshot is first restored into a
 * temporary directory, which is always removed afterwards, and @ns is exported from there. With
 * --session or --items, only those objects are exported. Fails like restore_erased_check(). */
enum cli_exit restore_source_open(struct cli *cli, const char *ns, struct export_file *file);
/* Like restore_source_open(), but rejects an export as the source and skips the validation. */
enum cli_exit restore_source_export(struct cli *cli, const char *ns, struct export_file *file);

#endif
