#include "api/metrics/archives.h"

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

/* Return the first shared repository that any member reports, or NULL. */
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
