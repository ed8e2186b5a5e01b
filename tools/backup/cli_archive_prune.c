/* holdfast archive prune: remove what a policy does not want any more, without a node. */
#include <inttypes.h>
#include <stdlib.h>

#include "base/core/memory.h"
#include "base/os/clock.h"
#include "base/text/quantity.h"
#include "storage/archive/backup/prune.h"
#include "tools/backup/cli_archive.h"
#include "tools/backup/cli_backup_commands.h"

#define MAX_DAYS 36500u

struct pruned {
    const struct cli_archive *archive;
    struct retention_policy policy;
    uint64_t now_ms;
    bool is_done; /* Else it is only told. */
    json_t *chains;
    struct parent *parents; /* Of the chains that have no verified full backup yet. */
    size_t n_parents;
};

/* --- What goes --- */

struct counts {
    uint64_t fulls;
    uint64_t deltas; /* Merged ones, too. */
};

static struct counts count(const struct catalog *catalog, const struct retention_plan *plan)
{
    struct counts counts = {0};

    for (size_t i = 0; i < catalog->n_fulls; i++) {
        counts.fulls += plan->drops_full[i] ? 1 : 0;
    }
    for (size_t i = 0; i < catalog->n_deltas; i++) {
        counts.deltas += plan->deltas[i] != RETENTION_STAYS ? 1 : 0;
    }
    for (size_t i = 0; i < catalog->n_merged; i++) {
        counts.deltas += plan->merged[i] != RETENTION_STAYS ? 1 : 0;
    }
    return counts;
}

static void print_chain(struct cli *cli, const char *base, const struct counts *counts,
                        const struct retention_plan *plan, const struct prune_totals *totals,
                        bool is_done)
{
    struct buffer *out = &cli->out;

    buffer_append_format(
        out, "%s\n  backups that %s: %" PRIu64 " full, %" PRIu64 " incremental, %zu unfinished; ",
        base, is_done ? "were removed" : "can be removed", counts->fulls, counts->deltas,
        plan->n_orphans);
    progress_append_bytes(out, plan->bytes);
    buffer_append_byte(out, '\n');
    if (totals->held > 0) {
        buffer_append_format(
            out,
            "  %" PRIu64
            " objects could not be removed: they are locked, or permission was denied\n",
            totals->held);
    }
    if (totals->damaged > 0) {
        buffer_append_format(
            out,
            "  %" PRIu64
            " merged backups are damaged, so their original incremental backups are kept\n",
            totals->damaged);
    }
}

static enum status collect_parent(struct cli *cli, struct repository *repository, const char *base,
                                  const struct catalog *catalog, void *data)
{
    struct pruned *pruned = data;

    (void)cli;
    (void)repository;
    (void)base;
    if (catalog->has_parent && catalog_newest_verified(catalog) == catalog->n_fulls) {
        pruned->parents =
            memory_resize(pruned->parents, (pruned->n_parents + 1) * sizeof *pruned->parents);
        pruned->parents[pruned->n_parents++] = catalog->parent;
    }
    return STATUS_OK;
}

/* Keeps the backups from which another cluster was restored. */
static struct retention_policy policy_of(const struct pruned *pruned, const char *base,
                                         const struct catalog *catalog)
{
    struct retention_policy policy = pruned->policy;

    for (size_t i = 0; i < pruned->n_parents; i++) {
        const struct parent *parent = &pruned->parents[i];
        const size_t full = catalog_find_full(catalog, parent->old_index, UINT64_MAX, UINT64_MAX);
        const uint64_t index = full < catalog->n_fulls ? catalog->fulls[full].index : 1;

        if (strcmp(parent->old_base, base) == 0 &&
            (policy.in_use_index == 0 || index < policy.in_use_index)) {
            policy.in_use_index = index > 0 ? index : 1;
        }
    }
    return policy;
}

static enum status prune_chain(struct cli *cli, struct repository *repository, const char *base,
                               const struct catalog *catalog, void *data)
{
    struct pruned *pruned = data;
    const struct retention_policy policy = policy_of(pruned, base, catalog);
    struct prune_totals totals = {.removed = 0};
    struct retention_plan plan;
    struct counts counts;
    const struct prune_options options = {
        .repository = repository,
        .base = base,
        .keys = pruned->archive->keys,
        .catalog = catalog,
        .plan = &plan,
    };
    enum status status = STATUS_OK;

    retention_plan(catalog, &policy, pruned->now_ms, &plan);
    counts = count(catalog, &plan);
    if (pruned->is_done) {
        status = prune(&options, &totals, &cli->error);
    }
    if (status == STATUS_OK && cli->options->as_json) {
        (void)json_array_append_new(
            pruned->chains,
            json_pack("{s:s, s:b, s:I, s:I, s:I, s:I, s:I, s:I}", "chain", base, "done",
                      (int)pruned->is_done, "fulls", (json_int_t)counts.fulls, "deltas",
                      (json_int_t)counts.deltas, "leftovers", (json_int_t)plan.n_orphans, "bytes",
                      (json_int_t)plan.bytes, "held", (json_int_t)totals.held, "damaged",
                      (json_int_t)totals.damaged));
    } else if (status == STATUS_OK) {
        print_chain(cli, base, &counts, &plan, &totals, pruned->is_done);
    }
    retention_plan_close(&plan);
    return status;
}

/* --- The command --- */

static enum cli_exit take_policy(struct cli *cli, struct retention_policy *policy)
{
    const char *text = cli->options->values[CLI_RETENTION];
    uint64_t ms = RETENTION_DAYS * QUANTITY_DAY;

    if (text != NULL && (quantity_parse_duration(text, QUANTITY_DAY, &ms) != STATUS_OK ||
                         ms % QUANTITY_DAY != 0 || ms == 0 || ms > MAX_DAYS * QUANTITY_DAY)) {
        return cli_fail(cli, CLI_USAGE,
                        "--retention: \"%s\" must be a whole number of days from 1d to %ud", text,
                        MAX_DAYS);
    }
    *policy = retention_of_days((unsigned)(ms / QUANTITY_DAY));
    return CLI_OK;
}

static enum cli_exit prune_all(struct cli *cli, const struct cli_archive *archive,
                               struct pruned *pruned)
{
    struct cli_archive all = *archive;
    struct repository *repository;
    enum cli_exit code = cli_archive_open_repository(cli, archive->options.url, &repository);

    if (code != CLI_OK) {
        return code;
    }
    pruned->chains = json_array();
    all.options.cluster_id = NULL;
    code = cli_archive_each_chain(cli, repository, &all, collect_parent, pruned);
    if (code == CLI_OK) {
        code = cli_archive_each_chain(cli, repository, archive, prune_chain, pruned);
    }
    free(pruned->parents);
    if (code == CLI_OK && cli->options->as_json) {
        cli_print_json(cli, pruned->chains);
    } else if (code == CLI_OK && !pruned->is_done) {
        buffer_append_string(&cli->out,
                             "nothing was removed; to remove these backups, add --yes\n");
    }
    json_decref(pruned->chains);
    repository_close(repository);
    return code;
}

static enum cli_exit run_archive_prune(struct cli *cli)
{
    struct cli_archive archive;
    struct pruned pruned = {
        .archive = &archive,
        .now_ms = clock_wall_ms(),
        .is_done = cli_given(cli->options, CLI_YES),
    };
    enum cli_exit code = cli_archive_begin(cli, cli->options->operands[0], &archive);

    if (code == CLI_OK) {
        code = take_policy(cli, &pruned.policy);
    }
    if (code == CLI_OK) {
        code = prune_all(cli, &archive, &pruned);
    }
    cli_archive_close(&archive);
    return code;
}

/* --- The commands --- */

const struct cli_command cli_archive_prune_commands[] = {
    {
        .group = "archive",
        .name = "prune",
        .operands = "URL",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "remove old backups from a repository",
        .text = "Nodes prune the repositories that they archive to automatically. Use this command "
                "for copies of a repository, and for repositories of clusters that no longer "
                "exist. It keeps everything needed to restore to any point in the last --retention "
                "days, all pinned full backups, and the newest full backup of each chain with "
                "everything after it. Without --yes, the command only shows what it would remove.\n"
                "\n"
                "Examples:\n"
                "  holdfast archive prune 's3://second?region=eu-north-1' --retention 90\n"
                "  holdfast archive prune 's3://second?region=eu-north-1' --retention 90 --yes\n",
        .flags = CLI_FLAG(YES) | CLI_FLAG(CLUSTER) | CLI_FLAG(KEY_FILE) | CLI_FLAG(RETENTION),
        .target = CLI_TARGET_FILES,
        .is_long = true,
        .run = run_archive_prune,
    },
    {.name = NULL},
};
