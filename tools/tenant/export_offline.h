/* holdfast namespace export --from: an export from an archive or a snapshot, without a cluster. */
#ifndef HOLDFAST_TOOLS_EXPORT_OFFLINE_H
#define HOLDFAST_TOOLS_EXPORT_OFFLINE_H

#include "tools/cli/cli_save.h"

/* The produce() callback of struct cli_save: export the namespace from the source in --from, and
 * write it to @save. Leaves no files in the work directory. */
enum cli_exit export_offline_produce(struct cli *cli, struct cli_save *save, bool compresses);

#endif
