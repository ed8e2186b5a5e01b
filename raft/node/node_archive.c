/* What the archive and the mirror need of a node: who it is, and whether it is the one that writes
 * to what nodes share. And what the other members are told about them. */
#include <stdlib.h>

#include "base/core/limits.h"
#include "base/core/memory.h"
#include "raft/members/writers.h"
#include "raft/node/node_private.h"
#include "storage/archive/archiver/archive.h"
#include "storage/archive/mirror/mirror.h"

/* The status is too large for a stack that others use too. */
static struct node_status *get_status(struct node *node)
{
    struct node_status *status = memory_new(sizeof *status);

    node_status(node, status);
    return status;
}

/* A node that is about to get another state waits: what it has leads nowhere. */
bool node_identify(void *data, char cluster_id[NAMES_CLUSTER_BYTES + 1], uint64_t *node_id)
{
    const uint32_t causes = NODE_CAUSE_FORMING | NODE_CAUSE_JOINING | NODE_CAUSE_NEEDS_STATE;
    struct node_status *status = get_status(data);
    bool is_member =
        status->id != 0 && status->cluster_id[0] != '\0' && (status->causes & causes) == 0;

    if (is_member) {
        memcpy(cluster_id, status->cluster_id, NAMES_CLUSTER_BYTES + 1);
        *node_id = status->id;
    }
    free(status);
    return is_member;
}

/* A node that has started and does not know yet what was acknowledged before would call the archive
 * complete when it is not. */
bool node_is_behind(void *data)
{
    struct node_status *status = get_status(data);
    bool is_so = (status->causes & NODE_CAUSE_BEHIND) != 0;

    free(status);
    return is_so;
}

uint64_t node_reached_ms(void *data)
{
    struct node_status *status = get_status(data);
    const uint64_t time_ms = status->reached_ms;

    free(status);
    return time_ms;
}

bool node_is_time_current(void *data)
{
    struct node_status *status = get_status(data);
    const bool is_current = status->majority_ms != 0 && !status->is_time_held;

    free(status);
    return is_current;
}

static bool is_chosen(struct node *node, enum target_kind kind, const char *url)
{
    struct node_status *status = get_status(node);
    const struct node_member *chosen = writers_chosen(status, writers_target_id(kind, url));
    bool is_own = chosen != NULL && chosen->id == status->id;

    free(status);
    return is_own && !node_is_behind(node);
}

bool node_is_archiving(void *data, const char *url)
{
    return is_chosen(data, TARGET_ARCHIVE, url);
}

bool node_is_substitute(void *data, const char *url)
{
    struct node_status *status = get_status(data);
    const struct node_member *writer =
        writers_current(status, writers_target_id(TARGET_ARCHIVE, url));
    bool is_own = writer != NULL && writer->id == status->id;

    free(status);
    return is_own;
}

bool node_is_mirroring(void *data, const char *url)
{
    return is_chosen(data, TARGET_MIRROR, url);
}

/* --- What the other members are told --- */

_Static_assert(MEMBER_TARGETS > ARCHIVE_REPOSITORIES, "all repositories and the mirror fit");

static void describe_archiver(struct archiver *archiver, struct member_duties *duties)
{
    struct archiver_status status;

    archiver_status(archiver, &status);
    if (status.forgets_after_ms > duties->retention_ms) {
        duties->retention_ms = status.forgets_after_ms;
    }
    if (status.is_local) {
        return;
    }
    duties->targets[duties->n_targets++] = (struct shared_target){
        .id = writers_target_id(TARGET_ARCHIVE, status.url),
        .position = status.index,
        .lag_ms = status.lag_ms,
        .kind = TARGET_ARCHIVE,
        .is_writing = status.activity != ARCHIVER_WAITING && status.activity != ARCHIVER_STANDBY &&
                      status.activity != ARCHIVER_FAILING,
    };
}

static void describe_mirror(struct mirror *mirror, struct member_duties *duties)
{
    struct mirror_status status;
    bool is_active;

    mirror_status(mirror, &status);
    is_active = status.activity != MIRROR_WAITING && status.activity != MIRROR_STANDBY;
    duties->targets[duties->n_targets++] = (struct shared_target){
        .id = writers_target_id(TARGET_MIRROR, status.url),
        .position = is_active ? status.revision : 0,
        .lag_ms = status.lag_ms,
        .kind = TARGET_MIRROR,
        .is_writing = is_active && status.activity != MIRROR_FAILING,
    };
}

void node_gather_duties(void *data)
{
    struct node *node = data;
    struct member_duties duties = {.is_known = true};

    if (!atomic_load(&node->has_started_storage)) {
        return;
    }
    for (size_t i = 0; i < archive_count(node->storage.archive); i++) {
        describe_archiver(archive_at(node->storage.archive, i), &duties);
    }
    if (node->storage.mirror != NULL) {
        describe_mirror(node->storage.mirror, &duties);
    }
    CHECK(pthread_mutex_lock(&node->status_mutex) == 0);
    node->duties = duties;
    CHECK(pthread_mutex_unlock(&node->status_mutex) == 0);
}

void node_report_duties(struct node *node)
{
    struct member_duties duties;

    CHECK(pthread_mutex_lock(&node->status_mutex) == 0);
    duties = node->duties;
    CHECK(pthread_mutex_unlock(&node->status_mutex) == 0);
    if (node->timekeeper != NULL) {
        timekeeper_missing_zone(node->timekeeper, duties.missing_time_zone);
    }
    agreement_set_duties(node->agreement, &duties);
}
