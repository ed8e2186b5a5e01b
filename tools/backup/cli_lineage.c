/* Chooses the cluster whose archive holdfast restore --replace reads if --cluster is not given.
 *
 * Each restore creates a new cluster, whose archive begins with a PARENT object that names the
 * cluster it was restored from. The history before that restore is only in the parent's archive.
 * So if --to-time precedes a cluster's creation, this file follows the PARENT objects back.
 *
 * A restore that was undone leaves a cluster that is no ancestor. Nothing tells it from a copy for
 * testing, so it is never chosen. If it may have run at that time, the operator must choose. */
#include <string.h>

#include "base/text/uuid.h"
#include "storage/archive/retention/retention.h"
#include "tools/backup/cli_archive.h"
#include "tools/backup/cli_offline.h"

#define MAX_ANCESTORS 1000U /* Stops a cycle, which only damaged PARENT objects can form. */

struct ancestor {
    char id[IDENTITY_CLUSTER_BYTES + 1];
    char parent[IDENTITY_CLUSTER_BYTES + 1]; /* Empty if no parent is recorded. */
    /* The time of the parent's state from which this cluster was restored. */
    uint64_t restored_ms;
    uint64_t last_ms; /* Time at which this cluster's archive ends. */
};

static enum status add_chain(struct cli *cli, struct repository *repository, const char *base,
                             const struct catalog *catalog, void *data)
{
    struct ancestor *ancestor = data;
    const uint64_t last_ms = retention_last_time_ms(catalog);

    (void)cli;
    (void)repository;
    (void)base;
    ancestor->last_ms = last_ms > ancestor->last_ms ? last_ms : ancestor->last_ms;
    if (catalog->has_parent) {
        memcpy(ancestor->parent, catalog->parent.old_base, IDENTITY_CLUSTER_BYTES);
        ancestor->restored_ms = catalog->parent.time_ms;
    }
    return STATUS_OK;
}

static enum cli_exit read_ancestor(struct cli *cli, struct repository *repository,
                                   const struct cli_archive *archive, const char *id,
                                   struct ancestor *ancestor)
{
    const struct cli_archive only = {.options.cluster_id = id, .keys = archive->keys};

    *ancestor = (struct ancestor){.last_ms = 0};
    memcpy(ancestor->id, id, IDENTITY_CLUSTER_BYTES);
    return cli_archive_each_chain(cli, repository, &only, add_chain, ancestor);
}

static bool began_after(const char *cluster_id, uint64_t time_ms)
{
    return uuid_time_ms(slice_of_string(cluster_id)) > time_ms;
}

static bool leads_to_parent(const struct ancestor *ancestor, uint64_t time_ms)
{
    return ancestor->parent[0] != '\0' && began_after(ancestor->id, time_ms);
}

/* The search for the newest restored cluster that had begun by @time_ms, and whose archive goes on
 * after that of @earlier. */
struct successor {
    const struct ancestor *earlier;
    uint64_t time_ms;
    char id[IDENTITY_CLUSTER_BYTES + 1]; /* Empty if there is none. */
};

static enum status note_successor(struct cli *cli, struct repository *repository, const char *base,
                                  const struct catalog *catalog, void *data)
{
    struct successor *successor = data;
    char id[IDENTITY_CLUSTER_BYTES + 1] = "";

    (void)cli;
    (void)repository;
    memcpy(id, base, IDENTITY_CLUSTER_BYTES);
    /* Cluster ids begin with the time of their creation. */
    if ((catalog->has_parent || catalog->has_damaged_parent) &&
        !began_after(id, successor->time_ms) &&
        retention_last_time_ms(catalog) > successor->earlier->last_ms &&
        strcmp(id, successor->id) > 0) {
        memcpy(successor->id, id, sizeof id);
    }
    return STATUS_OK;
}

/* The archive of @earlier ends before the target. Fail if another cluster may have run then. */
static enum cli_exit refuse_successor(struct cli *cli, struct repository *repository,
                                      const struct cli_archive *archive,
                                      const struct ancestor *earlier)
{
    const struct cli_archive all = {.keys = archive->keys};
    struct successor found = {.earlier = earlier, .time_ms = archive->options.to_time_ms};
    const enum cli_exit code =
        cli_archive_each_chain(cli, repository, &all, note_successor, &found);
    const struct error cause = cli->error;

    if (code != CLI_OK) {
        return cli_fail(cli, code,
                        "could not find out which cluster ran at that time: %.300s. Choose one "
                        "with --cluster; the archive of cluster %s ends before that time",
                        error_quote(&cause), earlier->id);
    }
    if (found.id[0] == '\0') {
        return CLI_OK;
    }
    return cli_fail(cli, CLI_USAGE,
                    "the archive of cluster %s ends before that time, and another restored "
                    "cluster had begun by then. To restore that one, add --cluster %s; "
                    "\"holdfast archive list URL\" shows all clusters",
                    earlier->id, found.id);
}

static enum cli_exit follow_parents(struct cli *cli, struct repository *repository,
                                    const struct cli_archive *archive,
                                    char cluster_id[IDENTITY_CLUSTER_BYTES + 1])
{
    const uint64_t time_ms = archive->options.to_time_ms;
    struct ancestor chosen;
    struct ancestor earlier;
    enum cli_exit code = read_ancestor(cli, repository, archive, cluster_id, &chosen);

    if (code != CLI_OK) {
        /* If the node's cluster has no archive here, leave @cluster_id unchanged. The restore
         * then fails and lists the repository's other clusters. */
        return code == CLI_NOT_FOUND ? CLI_OK : code;
    }
    for (unsigned i = 0; i < MAX_ANCESTORS && leads_to_parent(&chosen, time_ms); i++) {
        code = read_ancestor(cli, repository, archive, chosen.parent, &earlier);
        if (code == CLI_NOT_FOUND) {
            cli_warn("that time is before an earlier restore, but this repository has no archive "
                     "of the earlier cluster %s",
                     chosen.parent);
            break;
        }
        if (code != CLI_OK) {
            return code;
        }
        /* The timestamp in a cluster id may come from a wrong clock, so verify that the parent's
         * archive reaches the target time. */
        if (earlier.last_ms < time_ms && !leads_to_parent(&earlier, time_ms)) {
            code = refuse_successor(cli, repository, archive, &earlier);
            if (code != CLI_OK) {
                return code;
            }
            if (earlier.last_ms <= chosen.restored_ms) {
                /* Keep @chosen: its parent's archive has nothing newer than the point from which
                 * @chosen was restored. */
                break;
            }
            return cli_fail(cli, CLI_USAGE,
                            "that time is before an earlier restore, and after the end of the old "
                            "cluster's archive. For its newest point, add --cluster %s --latest; "
                            "for the later cluster, add --cluster %s",
                            earlier.id, chosen.id);
        }
        chosen = earlier;
    }
    memcpy(cluster_id, chosen.id, sizeof chosen.id);
    return CLI_OK;
}

enum cli_exit cli_lineage_choose(struct cli *cli, const char *url,
                                 char cluster_id[IDENTITY_CLUSTER_BYTES + 1])
{
    struct repository *repository;
    struct cli_archive archive;
    enum cli_exit code = cli_archive_begin(cli, url, &archive);

    if (code == CLI_OK && began_after(cluster_id, archive.options.to_time_ms)) {
        code = cli_archive_open_repository(cli, url, &repository);
        if (code == CLI_OK) {
            code = follow_parents(cli, repository, &archive, cluster_id);
            repository_close(repository);
        }
    }
    cli_archive_close(&archive);
    return code;
}
