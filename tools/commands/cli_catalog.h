/* All commands of holdfast. To add one, add a row to the array in the file that implements it. */
#ifndef HOLDFAST_TOOLS_CLI_CATALOG_H
#define HOLDFAST_TOOLS_CLI_CATALOG_H

#include "tools/cli/cli_command.h"

void cli_append_version(struct buffer *out);

/* All command tables and headings, in help order; see cli_command_at(). */
extern const struct cli_command *const cli_catalog[];

extern const struct cli_command cli_status_commands[];
extern const struct cli_command cli_requests_commands[];
extern const struct cli_command cli_ping_commands[];
extern const struct cli_command cli_item_commands[];
extern const struct cli_command cli_watch_commands[];
extern const struct cli_command cli_session_commands[];
extern const struct cli_command cli_task_commands[];
extern const struct cli_command cli_schedule_commands[];
extern const struct cli_command cli_user_commands[];
extern const struct cli_command cli_namespace_commands[];
extern const struct cli_command cli_token_commands[];
extern const struct cli_command cli_issuer_commands[];
extern const struct cli_command cli_member_list_commands[];
extern const struct cli_command cli_member_commands[];
extern const struct cli_command cli_invite_commands[];
extern const struct cli_command cli_leadership_commands[];
extern const struct cli_command cli_tls_commands[];

/* Run holdfast status --rates. Defined in cli_activity.c. */
enum cli_exit cli_show_rates(struct cli *cli);

#endif
