/* Keeps the files up to date that a node needs after its disk was damaged: the current members in
 * its identity, its doubt, and how far it has seen the others. */
#include <stdio.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/core/wire.h"
#include "base/os/clock.h"
#include "base/os/files.h"
#include "raft/log/note_file.h"
#include "raft/node/node_private.h"
#include "storage/schema/feature.h"

#define SAVE_MS 1000U /* Between two saves of the sightings. */

/* --- Sightings --- */

static char *sightings_path(const struct node *node)
{
    return files_join(identity_raft_directory(node->directory), "/seen");
}

/* Without them, this node only cannot tell another that it was reverted. */
static void load_sightings(const struct node *node, struct sightings *sightings)
{
    char *path = sightings_path(node);
    struct buffer record = BUFFER_EMPTY;
    struct error error;
    const enum status status = note_file_read(path, &record, &error);
    struct wire_reader reader = wire_reader_of(buffer_slice(&record));

    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        log_warn("raft", "could not read how far the other members were: %s", error.text);
    }
    for (; reader.rest.size >= 2 * sizeof(uint64_t) && sightings->n < LIMIT_KNOWN_MEMBERS;
         sightings->n++) {
        sightings->list[sightings->n].id = wire_get_u64(&reader);
        sightings->list[sightings->n].index = wire_get_u64(&reader);
    }
    buffer_close(&record);
    free(path);
}

static enum status save_sightings(struct node *node, struct error *error)
{
    struct buffer record = BUFFER_EMPTY;
    enum status status = STATUS_OK;

    CHECK(pthread_mutex_lock(&node->status_mutex) == 0);
    for (unsigned i = 0; i < node->sightings.n; i++) {
        wire_put_u64(&record, node->sightings.list[i].id);
        wire_put_u64(&record, node->sightings.list[i].index);
    }
    CHECK(pthread_mutex_unlock(&node->status_mutex) == 0);
    if (record.size > 0 &&
        !slice_equals(buffer_slice(&record), buffer_slice(&node->saved_sightings))) {
        char *path = sightings_path(node);

        status = note_file_write(path, buffer_slice(&record), error);
        free(path);
    }
    if (status == STATUS_OK) {
        buffer_close(&node->saved_sightings);
        node->saved_sightings = buffer_take(&record);
    }
    buffer_close(&record);
    return status;
}

/* --- Doubt --- */

void node_load_doubt(const struct node *node, struct doubt_start *start)
{
    start->is_enabled = identity_cluster_knows_damage(&node->remembered);
    (void)identity_read_mark(node->data_directory, IDENTITY_DOUBT, start->reason); /* Or "". */
    load_sightings(node, &start->sightings);
}

void node_store_doubt(void *data, const char *reason)
{
    struct node *node = data;
    struct error error;

    if (identity_set_doubt(node->directory, reason, &error) != STATUS_OK) {
        node_exit_with(node, NODE_EXIT_RESTART, &error);
    }
}

void node_watch_damage(struct node *node)
{
    struct doubt *doubt = agreement_doubt(node->agreement);
    char reason[ERROR_MAX_TEXT];

    if (node->next.feature_level >= FEATURE_LEVEL_DAMAGE) {
        disk_record_reach(node->disk);
    }
    if (node->next.trouble.is_in_doubt &&
        !identity_read_mark(node->data_directory, IDENTITY_DOUBT, reason)) {
        doubt_give_up(doubt);
    }
    doubt_set_damage(doubt, node_damage(node));
    CHECK(pthread_mutex_lock(&node->status_mutex) == 0);
    doubt_sightings(doubt, &node->sightings);
    CHECK(pthread_mutex_unlock(&node->status_mutex) == 0);
}

const char *node_damage(const struct node *node)
{
    return atomic_load(&node->has_forgotten_damage) ? NULL : node->options.damage;
}

void node_forget_damage(struct node *node)
{
    atomic_store(&node->has_forgotten_damage, true);
}

/* --- The current members --- */

/* False: the status does not show them all yet. */
static bool describe_cluster(const struct node_status *status, struct identity_cluster *cluster)
{
    bool has_self = false;

    cluster->level = status->feature_level;
    cluster->requires_token = !status->needs_no_token;
    for (unsigned i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];
        struct identity_peer *peer = &cluster->members[cluster->n_members];

        if (member->is_temporary) {
            continue;
        }
        if (member->name[0] == '\0') {
            return false;
        }
        has_self = has_self || member->id == status->id;
        cluster->n_members++;
        peer->member.id = member->id;
        peer->role = member->role;
        /* All fit. */
        (void)snprintf(peer->member.name, sizeof peer->member.name, "%s", member->name);
        (void)snprintf(peer->member.peer_address, sizeof peer->member.peer_address, "%s",
                       member->peer_address);
        (void)snprintf(peer->member.api_address, sizeof peer->member.api_address, "%s",
                       member->api_address);
        (void)snprintf(peer->version, sizeof peer->version, "%s", member->version);
    }
    return has_self;
}

static enum status save_cluster(struct node *node, struct error *error)
{
    struct identity_cluster *cluster = memory_new_zeroed(1, sizeof *cluster);
    struct node_status *status = memory_new(sizeof *status);
    enum status saved = STATUS_OK;

    node_status(node, status);
    if (status->feature_level >= FEATURE_LEVEL_DAMAGE && describe_cluster(status, cluster)) {
        saved = identity_store_cluster(node->directory, cluster, error);
    }
    free(status);
    free(cluster);
    return saved;
}

void node_save_for_damage(struct node *node, bool is_last)
{
    const uint64_t now_ms = clock_ms();
    struct error error;
    enum status status = save_cluster(node, &error);

    if (status == STATUS_OK && (is_last || now_ms >= node->sightings_due_ms)) {
        node->sightings_due_ms = now_ms + SAVE_MS;
        status = save_sightings(node, &error);
    }
    if (status != STATUS_OK && log_reminder_is_due(&node->save_reminder, true, now_ms)) {
        log_warn("node", "%s", error.text); /* The next look tries again. */
    }
}
