#include "raft/recovery/set_aside.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/core/memory.h"
#include "base/os/file_tree.h"
#include "base/os/files.h"
#include "raft/model/damage.h"
#include "storage/schema/feature.h"

#define DONE     "/set-aside"
#define MOVING   "/set-aside.new"
#define EXPIRED  "/set-aside.old"
#define DAMAGED  "/" IDENTITY_DAMAGED
#define IDENTITY "/identity"
#define REPLACED DONE "/replaced"
#define READY    DONE "/ready"

/* What belongs to the old member. The mark moves last and returns first, so that the offline
 * commands refuse a directory that has only a part. */
static const char *const entries[] = {
    "/state",           "/state.replaced",        "/received", "/raft", "/journal",
    "/" IDENTITY_DOUBT, "/" IDENTITY_READ_ERRORS, IDENTITY,    DAMAGED,
};
#define N_ENTRIES      (sizeof entries / sizeof entries[0])
#define N_DATA_ENTRIES 5U /* The first ones. */

/* --- Files --- */

struct path {
    char text[PATH_MAX];
};

/* A path that is too long is refused by whatever uses it. */
static struct path path_of(const char *directory, const char *middle, const char *entry)
{
    struct path path;

    if ((size_t)snprintf(path.text, sizeof path.text, "%s%s%s", directory, middle, entry) >=
        sizeof path.text) {
        path.text[0] = '\0';
    }
    return path;
}

static bool look(const char *directory, const char *entry, struct stat *facts)
{
    const struct path path = path_of(directory, "", entry);

    return lstat(path.text, facts) == 0;
}

static bool exists(const char *directory, const char *entry)
{
    struct stat facts;

    return look(directory, entry, &facts);
}

/* Durably. What is not there was moved before, or never existed. */
static enum status move(const struct path from, const struct path to, struct error *error)
{
    enum status status;

    if (rename(from.text, to.text) != 0 && errno != ENOENT) {
        return files_error("move", from.text, error);
    }
    status = files_sync_parent(to.text, error);
    return status == STATUS_OK ? files_sync_parent(from.text, error) : status;
}

static enum status create(const char *directory, const char *entry, struct error *error)
{
    const struct path path = path_of(directory, "", entry);
    const int fd = open(path.text, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    return fd < 0 || close(fd) != 0 ? files_error("create", path.text, error)
                                    : files_sync_parent(path.text, error);
}

/* --- Whether it may --- */

static bool refuse(struct error *why_not, const char *reason)
{
    (void)error_set(why_not, STATUS_PERMISSION, "%s", reason); /* Only the text is used. */
    return false;
}

static bool have_same_version(const struct identity_cluster *cluster, uint64_t self)
{
    const char *own = "";

    for (unsigned i = 0; i < cluster->n_members; i++) {
        own = cluster->members[i].member.id == self ? cluster->members[i].version : own;
    }
    for (unsigned i = 0; i < cluster->n_members; i++) {
        if (cluster->members[i].role == NODE_ROLE_VOTER &&
            strcmp(cluster->members[i].version, own) != 0) {
            return false;
        }
    }
    return own[0] != '\0';
}

static bool is_cluster_fit(const struct set_aside_node *node, const struct identity *identity,
                           const struct identity_cluster *cluster, const char *cause,
                           struct error *why_not)
{
    if (identity->stage != IDENTITY_MEMBER || strcmp(identity->name, node->name) != 0 ||
        exists(node->directory, "/removed") || exists(node->directory, "/" IDENTITY_UNFINISHED)) {
        return refuse(why_not, "its identity does not show it as a member");
    }
    if (!identity_cluster_knows_damage(cluster)) {
        return refuse(why_not, cluster->level > FEATURE_LEVEL
                                   ? "the cluster runs a later version"
                                   : "it has not seen the cluster at feature level 5");
    }
    if (identity_cluster_voters(cluster, identity->id) <= identity_cluster_voters(cluster, 0) / 2) {
        return refuse(why_not, "the other voters are not a majority");
    }
    if (cluster->requires_token && !node->has_authority) {
        return refuse(why_not, "the cluster requires tokens, and the node has no authority.pem");
    }
    if (strncmp(cause, DAMAGE_DIFFERENCE, strlen(DAMAGE_DIFFERENCE)) == 0 &&
        !have_same_version(cluster, identity->id)) {
        return refuse(why_not, "the voters run different versions, which may be the cause");
    }
    return true;
}

/* A link or a mount would take the place for the new data away with the old. */
static bool is_disk_fit(const char *directory, struct error *why_not)
{
    struct files_space space;
    struct stat top;
    struct stat facts;

    if (files_space(directory, &space, why_not) != STATUS_OK || !look(directory, "/.", &top)) {
        return refuse(why_not, "its data directory cannot be read");
    }
    if (space.free_bytes < SET_ASIDE_FREE_BYTES) {
        return refuse(why_not, "its disk has no room for a new log");
    }
    for (size_t i = 0; i < N_DATA_ENTRIES; i++) {
        if (look(directory, entries[i], &facts) &&
            (S_ISLNK(facts.st_mode) || facts.st_dev != top.st_dev)) {
            return refuse(why_not, "a part of its data directory is a link or another file system");
        }
    }
    return true;
}

bool set_aside_is_allowed(const struct set_aside_node *node, const char *cause,
                          struct error *why_not)
{
    struct identity_cluster *cluster;
    struct identity *identity;
    bool is_allowed;

    if (exists(node->directory, DONE)) {
        return refuse(why_not, "set-aside/ from its last repair still exists");
    }
    identity = memory_new(sizeof *identity); /* Both are large for a stack. */
    cluster = memory_new(sizeof *cluster);
    is_allowed = identity_read(node->directory, identity, cluster, why_not) == STATUS_OK
                     ? is_cluster_fit(node, identity, cluster, cause, why_not)
                     : refuse(why_not, "its identity cannot be read");
    free(identity);
    free(cluster);
    return is_allowed && is_disk_fit(node->directory, why_not);
}

/* --- Moving --- */

/* Without the mark, a directory of that name is an operator's, and is left alone. */
enum set_aside_stage set_aside_stage(const char *directory)
{
    if (exists(directory, MOVING)) {
        return SET_ASIDE_MOVING;
    }
    if (!exists(directory, DONE DAMAGED)) {
        return SET_ASIDE_NONE;
    }
    return exists(directory, REPLACED) ? SET_ASIDE_REPLACED : SET_ASIDE_WAITING;
}

enum status set_aside_move(const char *directory, struct error *error)
{
    const struct path moving = path_of(directory, MOVING, "");
    enum status status = mkdir(moving.text, 0700) == 0 || errno == EEXIST
                             ? files_sync_parent(moving.text, error)
                             : files_error("create", moving.text, error);

    for (size_t i = 0; i < N_ENTRIES && status == STATUS_OK; i++) {
        status =
            move(path_of(directory, "", entries[i]), path_of(directory, MOVING, entries[i]), error);
    }
    return status == STATUS_OK ? move(moving, path_of(directory, DONE, ""), error) : status;
}

/* The empty node has made directories of its own. They go while the stage still says so. */
static enum status begin_undo(const char *directory, struct error *error)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; i < N_ENTRIES && status == STATUS_OK; i++) {
        status = file_tree_remove(directory, entries[i], error);
    }
    if (status == STATUS_OK) {
        const struct path done = path_of(directory, DONE, "");

        status = files_sync_parent(done.text, error);
    }
    return status == STATUS_OK
               ? move(path_of(directory, DONE, ""), path_of(directory, MOVING, ""), error)
               : status;
}

enum status set_aside_undo(const char *directory, struct error *error)
{
    const struct path moving = path_of(directory, MOVING, "");
    enum status status = exists(directory, MOVING) ? STATUS_OK : begin_undo(directory, error);

    for (size_t i = N_ENTRIES; i > 0 && status == STATUS_OK; i--) {
        status = move(path_of(directory, MOVING, entries[i - 1]),
                      path_of(directory, "", entries[i - 1]), error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    return rmdir(moving.text) == 0 ? files_sync_parent(moving.text, error)
                                   : files_error("remove", moving.text, error);
}

/* --- What is there --- */

void set_aside_cause(const char *directory, char cause[ERROR_MAX_TEXT])
{
    const struct path done = path_of(directory, DONE, "");

    (void)identity_read_mark(done.text, IDENTITY_DAMAGED, cause); /* Or "". */
}

enum status set_aside_identity(const char *directory, struct identity *identity,
                               struct identity_cluster *cluster, struct error *error)
{
    const char *moved = exists(directory, MOVING IDENTITY) ? MOVING : "";
    const struct path place = path_of(directory, exists(directory, MOVING) ? moved : DONE, "");
    const enum status status = identity_read(place.text, identity, cluster, error);

    if (status == STATUS_OK && identity->stage != IDENTITY_MEMBER) {
        return error_set(error, STATUS_CORRUPT,
                         "the repair cannot continue, because \"%s" IDENTITY
                         "\" is missing: " IDENTITY_WHAT_TO_DO,
                         place.text);
    }
    return status;
}

uint64_t set_aside_state_bytes(const char *directory)
{
    struct stat facts;

    return look(directory, DONE "/state/data.mdb", &facts) ? (uint64_t)facts.st_size : 0;
}

/* --- Deleting --- */

enum status set_aside_note_replaced(const char *directory, struct error *error)
{
    return create(directory, REPLACED, error);
}

enum status set_aside_delete_data(const char *directory, bool *had_data, struct error *error)
{
    const struct path done = path_of(directory, DONE, "");
    enum status status = STATUS_OK;

    *had_data = false;
    for (size_t i = 0; i < N_DATA_ENTRIES && status == STATUS_OK && exists(directory, REPLACED);
         i++) {
        *had_data = *had_data || exists(done.text, entries[i]);
        status = file_tree_remove(done.text, entries[i], error);
    }
    return status;
}

/* A clock that was ahead must not keep the data until that time has come. */
enum status set_aside_expire(const char *directory, uint64_t wall_ms, struct error *error)
{
    struct stat ready;
    uint64_t ready_ms;
    enum status status;

    if (!exists(directory, REPLACED)) {
        return STATUS_OK;
    }
    if (!look(directory, READY, &ready)) {
        return create(directory, READY, error);
    }
    ready_ms = (uint64_t)ready.st_mtime * 1000;
    if ((wall_ms > ready_ms ? wall_ms - ready_ms : ready_ms - wall_ms) < SET_ASIDE_KEEP_MS) {
        return STATUS_OK;
    }
    status = move(path_of(directory, DONE, ""), path_of(directory, EXPIRED, ""), error);
    return status == STATUS_OK ? set_aside_clean_up(directory, error) : status;
}

enum status set_aside_clean_up(const char *directory, struct error *error)
{
    return file_tree_remove(directory, EXPIRED, error);
}
