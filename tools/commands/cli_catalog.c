#include "tools/commands/cli_catalog.h"

#include "base/core/version.h"
#include "tools/agents/cli_agent_commands.h"
#include "tools/backup/cli_backup_commands.h"
#include "tools/check/cli_check.h"
#include "tools/cli/cli_completion.h"
#include "tools/cli/cli_run.h"
#include "tools/tenant/cli_tenant_commands.h"

void cli_append_version(struct buffer *out)
{
    buffer_append_format(out, "holdfast %s\n", version_with_commit);
}

static enum cli_exit run_version(struct cli *cli)
{
    cli_append_version(&cli->out);
    return CLI_OK;
}

static const struct cli_command version_commands[] = {
    {
        .name = "version",
        .operands = "",
        .summary = "print the version",
        .text = "Examples:\n"
                "  holdfast version\n",
        .target = CLI_TARGET_FILES,
        .run = run_version,
    },
    {.name = NULL},
};

const struct cli_command *const cli_catalog[] = {
    CLI_HEADING("Monitoring"),
    cli_status_commands,
    cli_ping_commands,
    cli_check_commands,
    cli_requests_commands,
    CLI_HEADING("Items"),
    cli_item_commands,
    cli_watch_commands,
    CLI_HEADING("Sessions"),
    cli_session_commands,
    CLI_HEADING("Task queue"),
    cli_agent_commands,
    cli_agent_bulk_commands,
    cli_task_commands,
    cli_step_commands,
    cli_schedule_commands,
    CLI_HEADING("Tenants"),
    cli_user_commands,
    cli_namespace_commands,
    cli_export_commands,
    cli_import_commands,
    cli_restore_commands,
    CLI_HEADING("Security"),
    cli_token_commands,
    cli_issuer_commands,
    cli_tls_commands,
    CLI_HEADING("Members, leadership and time"),
    cli_member_list_commands,
    cli_member_commands,
    cli_invite_commands,
    cli_rejoin_commands,
    cli_leadership_commands,
    CLI_HEADING("Snapshots and the archive"),
    cli_snapshot_save_commands,
    cli_snapshot_commands,
    cli_archive_commands,
    cli_archive_full_commands,
    cli_archive_prune_commands,
    cli_archive_copy_commands,
    CLI_HEADING("Restore and maintenance"),
    cli_offline_commands,
    cli_compact_commands,
    CLI_HEADING("Other commands"),
    cli_completion_commands,
    version_commands,
    NULL,
};
