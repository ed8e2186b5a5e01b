#include "raft/repair/set_aside.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/file_tree.h"
#include "base/os/files.h"

#define DONE    "/set-aside"
#define MOVING  "/set-aside.new"
#define EXPIRED "/set-aside.old"
#define DAMAGED "/" IDENTITY_DAMAGED
#define LOG     "/raft"

/* --- Files --- */

struct path {
    char text[PATH_MAX];
};

/* Concatenate a path. An overlong path becomes "", so that system calls on it fail. */
static struct path path_of(const char *directory, const char *middle, const char *entry)
{
    struct path path;

    if ((size_t)snprintf(path.text, sizeof path.text, "%s%s%s", directory, middle, entry) >=
        sizeof path.text) {
        path.text[0] = '\0';
    }
    return path;
}

/* lstat() @path. Returns STATUS_NOT_FOUND only if it certainly does not exist. */
static enum status look(const struct path path, struct stat *facts, struct error *error)
{
    if (lstat(path.text, facts) == 0) {
        return STATUS_OK;
    }
    return errno == ENOENT || errno == ENOTDIR ? STATUS_NOT_FOUND
                                               : files_error("examine", path.text, error);
}

static enum status find(const struct path path, bool *exists, struct error *error)
{
    struct stat facts;
    const enum status status = look(path, &facts, error);

    *exists = status == STATUS_OK;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Rename durably. A missing @from is not an error: it was already moved, or never existed. */
static enum status move(const struct path from, const struct path to, struct error *error)
{
    enum status status;

    if (rename(from.text, to.text) != 0 && errno != ENOENT) {
        return files_error("move", from.text, error);
    }
    status = files_sync_parent(to.text, error);
    return status == STATUS_OK ? files_sync_parent(from.text, error) : status;
}

static enum status make_directory(const struct path path, struct error *error)
{
    return mkdir(path.text, 0700) == 0 || errno == EEXIST ? files_sync_parent(path.text, error)
                                                          : files_error("create", path.text, error);
}

static enum status remove_empty(const struct path path, struct error *error)
{
    return rmdir(path.text) == 0 ? files_sync_parent(path.text, error)
                                 : files_error("remove", path.text, error);
}

static int is_entry(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

/* Select the files in raft/ to set aside: all except the term and vote, and raft/seen. */
static int is_of_log(const struct dirent *entry)
{
    static const char *const kept[] = {"promise", "metadata1", "metadata2", "seen"};

    for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++) {
        if (strcmp(entry->d_name, kept[i]) == 0) {
            return 0;
        }
    }
    return is_entry(entry);
}

static enum status move_entries(const struct path from, const struct path to,
                                int (*is_chosen)(const struct dirent *entry), struct error *error)
{
    struct dirent **entries;
    const int n = scandir(from.text, &entries, is_chosen, alphasort);
    enum status status = STATUS_OK;

    if (n < 0) {
        return files_error("read", from.text, error);
    }
    for (int i = 0; i < n; i++) {
        if (status == STATUS_OK) {
            status = move(path_of(from.text, "/", entries[i]->d_name),
                          path_of(to.text, "/", entries[i]->d_name), error);
        }
        free(entries[i]);
    }
    free((void *)entries);
    return status;
}

/* --- Reading the current stage --- */

static struct path replaced_path(const char *directory, const struct set_aside *aside)
{
    return path_of(directory, DONE, aside->mark.part == DATA_PART_NONE ? "/ready" : "/replaced");
}

static enum status read_moving(const char *directory, struct set_aside *aside, struct error *error)
{
    const struct path moving = path_of(directory, MOVING, "");
    const enum status status =
        identity_load_mark(moving.text, IDENTITY_DAMAGED, &aside->mark, error);

    aside->stage = SET_ASIDE_MOVING;
    return status == STATUS_OK && !aside->mark.is_set
               ? identity_load_mark(directory, IDENTITY_DAMAGED, &aside->mark, error)
               : status;
}

static enum status read_done(const char *directory, struct set_aside *aside, struct error *error)
{
    const struct path done = path_of(directory, DONE, "");
    enum status status = identity_load_mark(done.text, IDENTITY_DAMAGED, &aside->mark, error);
    struct stat facts;

    aside->stage = SET_ASIDE_FOREIGN;
    if (status != STATUS_OK || !aside->mark.is_set) {
        return status;
    }
    status = look(replaced_path(directory, aside), &facts, error);
    aside->stage = status == STATUS_OK ? SET_ASIDE_REPLACED : SET_ASIDE_WAITING;
    aside->replaced_ms = status == STATUS_OK ? (uint64_t)facts.st_mtime * 1000 : 0;
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    if (look(path_of(done.text, "/state", "/data.mdb"), &facts, NULL) == STATUS_OK) {
        aside->state_bytes = (uint64_t)facts.st_size;
    }
    return find(path_of(done.text, "/state", ""), &aside->has_state, error);
}

enum status set_aside_read(const char *directory, struct set_aside *aside, struct error *error)
{
    bool exists;
    enum status status = find(path_of(directory, MOVING, ""), &exists, error);

    *aside = (struct set_aside){.stage = SET_ASIDE_NONE};
    if (exists) {
        return read_moving(directory, aside, error);
    }
    if (status == STATUS_OK) {
        status = find(path_of(directory, DONE, ""), &exists, error);
    }
    return exists ? read_done(directory, aside, error) : status;
}

/* --- Moving --- */

static enum status move_log(const char *directory, struct error *error)
{
    const enum status status = make_directory(path_of(directory, MOVING, LOG), error);

    return status == STATUS_OK ? move_entries(path_of(directory, LOG, ""),
                                              path_of(directory, MOVING, LOG), is_of_log, error)
                               : status;
}

/* Move the state aside. Also remove the marker "diverged": the damage explains that divergence. */
static enum status move_state(const char *directory, struct error *error)
{
    enum status status = file_tree_remove(directory, "/" IDENTITY_DIVERGED, error);

    for (const struct data_entry *entry = data_entries; entry->path != NULL; entry++) {
        if (status == STATUS_OK && entry->part == DATA_PART_STATE) {
            status = move(path_of(directory, "", entry->path),
                          path_of(directory, MOVING, entry->path), error);
        }
    }
    return status;
}

/* The marker "damaged" is moved aside last and moved back first, so that offline commands reject a
 * directory whose state or log is only partly there. */
enum status set_aside_move(const char *directory, enum data_part part, struct error *error)
{
    const struct path moving = path_of(directory, MOVING, "");
    enum status status = make_directory(moving, error);

    if (status == STATUS_OK) {
        status = part == DATA_PART_LOG ? move_log(directory, error) : move_state(directory, error);
    }
    if (status == STATUS_OK) {
        status = move(path_of(directory, "", DAMAGED), path_of(directory, MOVING, DAMAGED), error);
    }
    return status == STATUS_OK ? move(moving, path_of(directory, DONE, ""), error) : status;
}

/* Delete the directories that the node has created in place of @part. This must precede the rename
 * to set-aside.new, because an undo that resumes at SET_ASIDE_MOVING skips this step. */
static enum status begin_undo(const char *directory, enum data_part part, struct error *error)
{
    const struct path done = path_of(directory, DONE, "");
    enum status status = STATUS_OK;

    for (const struct data_entry *entry = data_entries; entry->path != NULL; entry++) {
        if (status == STATUS_OK && entry->part != DATA_PART_NONE &&
            (part == DATA_PART_NONE || entry->part == part)) {
            status = file_tree_remove(directory, entry->path, error);
        }
    }
    if (status == STATUS_OK) {
        status = files_sync_parent(done.text, error);
    }
    return status == STATUS_OK ? move(done, path_of(directory, MOVING, ""), error) : status;
}

static enum status return_log(const char *directory, struct error *error)
{
    const struct path log = path_of(directory, MOVING, LOG);
    bool exists;
    enum status status = find(log, &exists, error);

    if (!exists) {
        return status;
    }
    status = make_directory(path_of(directory, LOG, ""), error);
    if (status == STATUS_OK) {
        status = move_entries(log, path_of(directory, LOG, ""), is_entry, error);
    }
    return status == STATUS_OK ? remove_empty(log, error) : status;
}

enum status set_aside_undo(const char *directory, const struct set_aside *aside,
                           struct error *error)
{
    const struct path moving = path_of(directory, MOVING, "");
    enum status status = aside->stage == SET_ASIDE_MOVING
                             ? STATUS_OK
                             : begin_undo(directory, aside->mark.part, error);

    if (status == STATUS_OK) {
        status = move(path_of(directory, MOVING, DAMAGED), path_of(directory, "", DAMAGED), error);
    }
    if (status == STATUS_OK) {
        status = return_log(directory, error);
    }
    if (status == STATUS_OK) {
        status = move_entries(moving, path_of(directory, "", ""), is_entry, error);
    }
    return status == STATUS_OK ? remove_empty(moving, error) : status;
}

/* --- Deleting --- */

/* Create the marker "replaced", whose mtime stores the cluster time. The mtime is set and synced
 * before the rename, because one from the local clock could make the old data expire at once. */
enum status set_aside_note_replaced(const char *directory, const struct set_aside *aside,
                                    uint64_t time_ms, struct error *error)
{
    const struct path marker = replaced_path(directory, aside);
    const struct path temporary = path_of(marker.text, ".new", "");
    const int fd = open(temporary.text, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    enum status status;

    if (fd < 0) {
        return files_error("create", temporary.text, error);
    }
    status = files_set_time(fd, time_ms, temporary.text, error);
    if (status != STATUS_OK) {
        status = error_prefix(error, "set-aside/ stays until you delete it");
    } else if (fsync(fd) != 0) {
        status = files_error("sync", temporary.text, error);
    }
    (void)close(fd); /* Nothing was written. */
    return status == STATUS_OK ? move(temporary, marker, error) : status;
}

enum status set_aside_delete_data(const char *directory, bool *had_data, struct error *error)
{
    const struct path done = path_of(directory, DONE, "");
    enum status status = STATUS_OK;

    *had_data = false;
    for (const struct data_entry *entry = data_entries; entry->path != NULL; entry++) {
        bool exists = false;

        if (status == STATUS_OK && entry->part != DATA_PART_NONE) {
            status = find(path_of(done.text, "", entry->path), &exists, error);
        }
        if (exists) {
            *had_data = true;
            status = file_tree_remove(done.text, entry->path, error);
        }
    }
    return status;
}

/* The old data is due when replaced_ms is at least a day in the past or in the future. The future
 * counts because release 0.5.0 stored wall-clock time, which may be far ahead of cluster time. */
bool set_aside_is_due(const struct set_aside *aside, uint64_t time_ms)
{
    const uint64_t then_ms = aside->replaced_ms;

    return aside->stage == SET_ASIDE_REPLACED &&
           (time_ms > then_ms ? time_ms - then_ms : then_ms - time_ms) >= SET_ASIDE_KEEP_MS;
}

enum status set_aside_remove(const char *directory, struct error *error)
{
    enum status status = set_aside_clean_up(directory, error);

    if (status == STATUS_OK) {
        status = move(path_of(directory, DONE, ""), path_of(directory, EXPIRED, ""), error);
    }
    return status == STATUS_OK ? set_aside_clean_up(directory, error) : status;
}

enum status set_aside_clean_up(const char *directory, struct error *error)
{
    return file_tree_remove(directory, EXPIRED, error);
}
