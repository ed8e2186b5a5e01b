/* The commands on snapshots, archives and data directories. */
#ifndef HOLDFAST_TOOLS_CLI_BACKUP_COMMANDS_H
#define HOLDFAST_TOOLS_CLI_BACKUP_COMMANDS_H

#include "tools/cli/cli_command.h"

extern const struct cli_command cli_snapshot_save_commands[];
extern const struct cli_command cli_snapshot_commands[];
extern const struct cli_command cli_archive_commands[];
extern const struct cli_command cli_archive_full_commands[];
extern const struct cli_command cli_archive_prune_commands[];
extern const struct cli_command cli_archive_copy_commands[];
extern const struct cli_command cli_offline_commands[];
extern const struct cli_command cli_compact_commands[];
extern const struct cli_command cli_rejoin_commands[];

#endif
