/* The metrics of this node's archives, and the functions of archives.h. */
#include "api/metrics/archives.h"
#include "api/metrics/metrics_node.h"
#include "raft/members/writers.h"
#include "raft/node/node.h"
#include "storage/archive/archiver/archive.h"

uint64_t archives_lag_ms(struct node *node, const struct node_status *cluster)
{
    const struct archive *archive = node_archive(node);
    uint64_t lag_ms = writers_lag_ms(cluster, TARGET_ARCHIVE);

    for (size_t i = 0; i < archive_count(archive); i++) {
        struct archiver_status status;

        archiver_status(archive_at(archive, i), &status);
        if (status.activity != ARCHIVER_STANDBY && status.lag_ms > lag_ms) {
            lag_ms = status.lag_ms;
        }
    }
    return lag_ms;
}

/* A shared repository of any member, or NULL. */
static const struct shared_target *find_shared(const struct node_status *cluster)
{
    for (unsigned i = 0; i < cluster->n_members; i++) {
        const struct member_duties *duties = &cluster->members[i].duties;

        for (unsigned j = 0; j < duties->n_targets; j++) {
            if (duties->targets[j].kind == TARGET_ARCHIVE) {
                return &duties->targets[j];
            }
        }
    }
    return NULL;
}

const struct node_member *archives_writer(struct node *node, const struct node_status *cluster)
{
    const struct shared_target *shared = find_shared(cluster);
    const struct archive *archive = node_archive(node);

    for (size_t i = 0; i < archive_count(archive); i++) {
        struct archiver_status status;

        archiver_status(archive_at(archive, i), &status);
        if (!status.is_local) {
            return writers_current(cluster, writers_target_id(TARGET_ARCHIVE, status.url));
        }
    }
    return shared == NULL ? NULL : writers_current(cluster, shared->id);
}

const char *archives_where(struct node *node, const struct node_status *cluster)
{
    const struct archive *archive = node_archive(node);

    for (size_t i = 0; i < archive_count(archive); i++) {
        struct archiver_status status;

        archiver_status(archive_at(archive, i), &status);
        if (!status.is_local) {
            return "shared";
        }
    }
    if (find_shared(cluster) != NULL) {
        return "shared";
    }
    return archive_count(archive) > 0 || archives_forget_after_ms(node, cluster) > 0 ? "local"
                                                                                     : "none";
}

uint64_t archives_forget_after_ms(struct node *node, const struct node_status *cluster)
{
    const struct archive *archive = node_archive(node);
    uint64_t longest_ms = 0;

    for (size_t i = 0; i < archive_count(archive); i++) {
        struct archiver_status status;

        archiver_status(archive_at(archive, i), &status);
        if (status.forgets_after_ms > longest_ms) {
            longest_ms = status.forgets_after_ms;
        }
    }
    for (unsigned i = 0; i < cluster->n_members; i++) {
        if (cluster->members[i].duties.retention_ms > longest_ms) {
            longest_ms = cluster->members[i].duties.retention_ms;
        }
    }
    return longest_ms;
}

/* One metric for each repository, by its number in the list: a URL would need escapes. */
struct series {
    const char *name;
    const char *type;
    const char *help;
    uint64_t (*value)(const struct archiver_status *status);
};

#define VALUE(field)                                                                               \
    static uint64_t get_##field(const struct archiver_status *status)                              \
    {                                                                                              \
        return status->field;                                                                      \
    }

VALUE(index)
VALUE(revision)
VALUE(lag_entries)
VALUE(lag_bytes)
VALUE(fulls)
VALUE(deltas)
VALUE(merged)
VALUE(bytes)
VALUE(made_fulls)
VALUE(made_deltas)
VALUE(made_merged)
VALUE(made_bytes)
VALUE(failures)
VALUE(gaps)
VALUE(losses)
VALUE(fenced)
VALUE(pruned_bytes)
VALUE(held)
VALUE(damaged)

static uint64_t get_is_active(const struct archiver_status *status)
{
    return status->activity != ARCHIVER_STANDBY && status->activity != ARCHIVER_WAITING;
}

static uint64_t get_is_failing(const struct archiver_status *status)
{
    return status->activity == ARCHIVER_FAILING;
}

static uint64_t get_lag_seconds(const struct archiver_status *status)
{
    return status->lag_ms / 1000;
}

static uint64_t get_restore_seconds(const struct archiver_status *status)
{
    return status->restore_ms / 1000;
}

static uint64_t get_restore_target_seconds(const struct archiver_status *status)
{
    return status->forecast.restore_target_ms / 1000;
}

static uint64_t get_retention_seconds(const struct archiver_status *status)
{
    return status->forecast.retention_ms / 1000;
}

static uint64_t get_retention_target_seconds(const struct archiver_status *status)
{
    return status->forecast.retention_target_ms / 1000;
}

static uint64_t get_missing_bytes(const struct archiver_status *status)
{
    return status->forecast.node_missing_bytes + status->forecast.repository_missing_bytes;
}

static uint64_t get_last_full_seconds(const struct archiver_status *status)
{
    return status->last_full.created_ms / 1000;
}

static uint64_t get_verified_seconds(const struct archiver_status *status)
{
    return status->verified_ms / 1000;
}

static uint64_t get_verify_seconds(const struct archiver_status *status)
{
    return status->verify_took_ms / 1000;
}

static const struct series all_series[] = {
    {"holdfast_archive_active", "gauge", "1 if this node is the one that writes to the repository.",
     get_is_active},
    {"holdfast_archive_failing", "gauge",
     "1 if the last attempt to archive to the repository failed.", get_is_failing},
    {"holdfast_archive_index", "gauge", "Last log index in the archive.", get_index},
    {"holdfast_archive_revision", "gauge", "Last revision in the archive.", get_revision},
    {"holdfast_archive_lag_entries", "gauge",
     "Log entries that this node has applied but that are not archived yet.", get_lag_entries},
    {"holdfast_archive_lag_bytes", "gauge",
     "Upper bound on the bytes of log entries that are not archived yet.", get_lag_bytes},
    {"holdfast_archive_lag_seconds", "gauge",
     "Age of the oldest log entry that is not archived yet.", get_lag_seconds},
    {"holdfast_archive_restore_seconds", "gauge",
     "Estimated time to restore the latest state from the repository.", get_restore_seconds},
    {"holdfast_archive_restore_target_seconds", "gauge",
     "The setting --archive-restore-target; 0 if there is no target.", get_restore_target_seconds},
    {"holdfast_archive_retention_seconds", "gauge",
     "Estimated period of backups that the repository has room for, up to the configured "
     "retention.",
     get_retention_seconds},
    {"holdfast_archive_retention_target_seconds", "gauge", "The setting --archive-retention.",
     get_retention_target_seconds},
    {"holdfast_archive_missing_space_bytes", "gauge",
     "Estimated disk space that is missing for the next full backup; 0 if it fits.",
     get_missing_bytes},
    {"holdfast_archive_last_full_timestamp_seconds", "gauge",
     "Unix time at which the latest full backup was created; 0 if there is none.",
     get_last_full_seconds},
    {"holdfast_archive_verified_timestamp_seconds", "gauge",
     "Unix time of the last successful test restore from the repository; 0 if there was none.",
     get_verified_seconds},
    {"holdfast_archive_verify_seconds", "gauge",
     "Duration of the last successful test restore from the repository.", get_verify_seconds},
    {"holdfast_archive_fulls", "gauge", "Full backups in the repository.", get_fulls},
    {"holdfast_archive_deltas", "gauge",
     "Incremental backups in the repository that are not merged.", get_deltas},
    {"holdfast_archive_merged", "gauge",
     "Merged backups in the repository, each of which combines many incremental backups.",
     get_merged},
    {"holdfast_archive_bytes", "gauge", "Total size of the objects in the repository.", get_bytes},
    {"holdfast_archive_made_fulls_total", "counter", "Full backups created by this node.",
     get_made_fulls},
    {"holdfast_archive_made_deltas_total", "counter", "Incremental backups created by this node.",
     get_made_deltas},
    {"holdfast_archive_made_merged_total", "counter",
     "Merged backups created by this node, each from many incremental backups.", get_made_merged},
    {"holdfast_archive_made_bytes_total", "counter",
     "Bytes of the objects that this node has written to the repository.", get_made_bytes},
    {"holdfast_archive_failures_total", "counter", "Failed attempts to archive to the repository.",
     get_failures},
    {"holdfast_archive_gaps_total", "counter",
     "Number of times that this node no longer had the next log entries to archive, and started a "
     "new chain with a full backup.",
     get_gaps},
    {"holdfast_archive_losses_total", "counter",
     "Number of times that the repository had lost its latest backups, and this node archived them "
     "again.",
     get_losses},
    {"holdfast_archive_fenced_total", "counter",
     "Incremental backups that this node did not write because another node had written them "
     "first.",
     get_fenced},
    {"holdfast_archive_pruned_bytes_total", "counter",
     "Bytes of old backups that this node has removed from the repository.", get_pruned_bytes},
    {"holdfast_archive_held_objects", "gauge",
     "Objects that the last pruning of old backups could not remove, because they are locked or "
     "this node lacks permission to delete them.",
     get_held},
    {"holdfast_archive_damaged_objects", "gauge",
     "Merged backups that the last pruning of old backups found to be damaged.", get_damaged},
};

void metrics_write_archive(struct node *node, struct buffer *text)
{
    struct archiver_status statuses[ARCHIVE_REPOSITORIES];
    size_t n = archive_statuses(node_archive(node), statuses);

    for (size_t k = 0; n > 0 && k < sizeof all_series / sizeof all_series[0]; k++) {
        const struct series *series = &all_series[k];

        metric_begin(text, series->name, series->type, series->help);
        for (size_t i = 0; i < n; i++) {
            buffer_append_format(text, "%s{repository=\"%zu\"} %llu\n", series->name, i,
                                 (unsigned long long)series->value(&statuses[i]));
        }
    }
}
