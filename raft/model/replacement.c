#include "raft/model/replacement.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/core/memory.h"
#include "base/os/clock.h"
#include "base/os/file_tree.h"
#include "base/os/files.h"
#include "base/os/saved_text.h"
#include "base/text/timestamp.h"
#include "raft/model/identity_private.h"

#define PREFIX     "replaced-"
#define GATHERING  "replaced.new"
#define NEW_NODE   "replacement"
#define NO_CLUSTER "00000000-0000-0000-0000-000000000000"
#define DAY_MS     UINT64_C(86400000)

static const char *const commands[] = {
    [REPLACEMENT_BY_RESTORE] = "holdfast restore --replace",
    [REPLACEMENT_BY_JOINING] = "holdfast member rejoin",
};

/* --- Moving a node's files --- */

/* Errors other than ENOENT count as "exists", so that nothing is overwritten. */
static bool exists(int fd, const char *name)
{
    struct stat facts;

    return fstatat(fd, name, &facts, AT_SYMLINK_NOFOLLOW) == 0 || errno != ENOENT;
}

static int belongs_to_node(const struct dirent *found)
{
    const struct data_entry *entry = data_directory_find(found->d_name);

    return entry != NULL && (entry->flags & (DATA_IGNORED | DATA_STAYS)) == 0;
}

static void free_entries(struct dirent **entries, int n)
{
    for (int i = 0; i < n; i++) {
        free(entries[i]);
    }
    free(entries);
}

static enum status sync_top(const struct identity_directory *directory, struct error *error)
{
    return fsync(directory->fd) == 0 ? STATUS_OK : files_error("sync", directory->path, error);
}

static enum status move_between(const struct identity_directory *directory, int from, int to,
                                struct error *error)
{
    struct dirent **entries = NULL;
    const int n = scandirat(from, ".", &entries, belongs_to_node, alphasort);
    enum status status = n < 0 ? files_error("read", directory->path, error) : STATUS_OK;

    for (int i = 0; i < n && status == STATUS_OK; i++) {
        const char *name = entries[i]->d_name;

        errno = EEXIST;
        if (exists(to, name) || renameat(from, name, to, name) != 0) {
            status = file_error(directory, "move", name, error);
        }
    }
    free_entries(entries, n);
    if (status == STATUS_OK && (fsync(to) != 0 || fsync(from) != 0)) {
        status = files_error("sync", directory->path, error);
    }
    return status;
}

/* Durably move a node's files from @folder to the data directory if @is_out, else the other way. */
static enum status move_node(const struct identity_directory *directory, const char *folder,
                             bool is_out, struct error *error)
{
    const int fd = openat(directory->fd, folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    enum status status;

    if (fd < 0) {
        return file_error(directory, "open", folder, error);
    }
    status = is_out ? move_between(directory, fd, directory->fd, error)
                    : move_between(directory, directory->fd, fd, error);
    (void)close(fd); /* Already synced, unless the move failed. */
    return status;
}

/* --- Opening --- */

static bool take_line(struct slice *text, char *line, size_t size)
{
    struct slice found;

    if (!saved_text_next_line(text, &found) || found.size == 0 || found.size >= size) {
        return false;
    }
    memcpy(line, found.data, found.size);
    line[found.size] = '\0';
    return true;
}

static enum status parse_mark(struct replacement *replacement, struct slice text,
                              struct error *error)
{
    struct identity_unfinished unfinished;
    char line[64];

    if (!take_line(&text, line, sizeof line) ||
        (strcmp(line, commands[0]) != 0 && strcmp(line, commands[1]) != 0)) {
        /* The marker belongs to another offline command. It is moved aside with the old data. */
        return STATUS_OK;
    }
    replacement->has_begun = true;
    if (!take_line(&text, line, sizeof line) ||
        !take_line(&text, replacement->folder, sizeof replacement->folder) ||
        !take_line(&text, replacement->note, sizeof replacement->note) ||
        strncmp(replacement->folder, PREFIX, strlen(PREFIX)) != 0 ||
        strchr(replacement->folder, '/') != NULL) {
        return error_set(error, STATUS_CORRUPT,
                         "\"%s/" IDENTITY_UNFINISHED "\" is damaged: use a new data directory, and "
                         "keep this one, which has the old data, the backups and the key",
                         replacement->path);
    }
    return check_unfinished(replacement->directory, false, commands[replacement->kind], &unfinished,
                            error);
}

static enum status read_mark(struct replacement *replacement, struct error *error)
{
    struct buffer text = BUFFER_EMPTY;
    enum status status = read_whole(replacement->directory, IDENTITY_UNFINISHED, &text, error);

    if (status == STATUS_OK) {
        status = parse_mark(replacement, buffer_slice(&text), error);
    }
    buffer_close(&text);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Reject mount points and symbolic links. A link could be moved, but the new node would then
 * silently use a different disk. */
static enum status check_movable(const struct identity_directory *directory, const char *name,
                                 struct error *error)
{
    struct statx facts;

    if (statx(directory->fd, name, AT_SYMLINK_NOFOLLOW, STATX_TYPE, &facts) != 0) {
        return file_error(directory, "read", name, error);
    }
    if (S_ISLNK(facts.stx_mode) || (facts.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0) {
        return error_set(error, STATUS_INVALID,
                         "\"%s/%s\" is a link or a mount point, so it cannot be moved aside: give "
                         "the node a new data directory instead, and keep this one",
                         directory->path, name);
    }
    return STATUS_OK;
}

static enum status survey(struct replacement *replacement, struct error *error)
{
    const struct identity_directory *directory = replacement->directory;
    struct dirent **entries = NULL;
    const int n = scandirat(directory->fd, ".", &entries, belongs_to_node, alphasort);
    enum status status = n < 0 ? files_error("read", directory->path, error) : STATUS_OK;

    replacement->has_data = exists(directory->fd, IDENTITY_UNFINISHED);
    for (int i = 0; i < n && status == STATUS_OK; i++) {
        const char *name = entries[i]->d_name;

        replacement->has_data |= strncmp(name, REPLACEMENT_REJOIN, strlen(REPLACEMENT_REJOIN)) != 0;
        status = check_movable(directory, name, error);
    }
    free_entries(entries, n);
    return status;
}

/* Read the old node's identity. Errors are ignored, as damage may be why the node is replaced. */
static void read_self(struct replacement *replacement)
{
    struct identity_cluster *cluster = memory_new(sizeof *cluster); /* Too large for the stack. */
    struct identity *identity = memory_new(sizeof *identity);
    struct identity_member *self = &replacement->self;

    if (identity_read(replacement->path, identity, cluster, NULL) == STATUS_OK) {
        for (unsigned i = 0; i < identity->n_members; i++) {
            *self = identity->members[i].id == identity->id ? identity->members[i] : *self;
        }
        /* Prefer the addresses in the current member list, which are newer. */
        for (unsigned i = 0; i < cluster->n_members; i++) {
            *self =
                cluster->members[i].member.id == identity->id ? cluster->members[i].member : *self;
        }
        self->id = identity->id;
        memcpy(self->name, identity->name, sizeof self->name);
        memcpy(replacement->cluster_id, identity->cluster_id, sizeof replacement->cluster_id);
    }
    free(identity);
    free(cluster);
}

enum status replacement_open(struct replacement *replacement, const char *path,
                             enum replacement_kind kind, struct error *error)
{
    enum status status;

    *replacement = (struct replacement){.path = path, .kind = kind};
    status = identity_lock(path, &replacement->directory, error);
    if (status == STATUS_BUSY) {
        return error_prefix(error, "stop the node first");
    }
    if (status == STATUS_OK) {
        status = read_mark(replacement, error);
    }
    if (status != STATUS_OK || replacement->has_begun) {
        return status;
    }
    read_self(replacement);
    return survey(replacement, error);
}

void replacement_close(struct replacement *replacement)
{
    identity_close(replacement->directory);
}

/* --- Carrying out the replacement (steps 2 to 5 in replacement.h) --- */

/* Name the folder for the old data after the date and node id. That name exists if the same node
 * was already replaced today and then moved back; use a random id in that case. */
static void choose_folder(struct replacement *replacement)
{
    char time[TIMESTAMP_BYTES];

    timestamp_format(clock_wall_ms(), time);
    for (unsigned attempt = 0; attempt < 2; attempt++) {
        /* Cannot be truncated. */
        (void)snprintf(replacement->folder, sizeof replacement->folder, PREFIX "%.10s-%016" PRIx64,
                       time, attempt == 0 ? replacement->self.id : identity_draw_id());
        if (!exists(replacement->directory->fd, replacement->folder)) {
            return;
        }
    }
}

/* Create replaced.new/, which will receive the old node's files. This is done before the marker
 * is written, so that on a full disk the old node can still start. If another offline command left
 * a marker, it is copied there, to stay with the old data. */
static enum status create_gathering(struct identity_directory *directory, struct error *error)
{
    static const char mark[] = GATHERING "/" IDENTITY_UNFINISHED;
    struct buffer text = BUFFER_EMPTY;
    enum status status;

    if ((unlinkat(directory->fd, mark, 0) != 0 && errno != ENOENT) ||
        (unlinkat(directory->fd, GATHERING, AT_REMOVEDIR) != 0 && errno != ENOENT) ||
        mkdirat(directory->fd, GATHERING, S_IRWXU) != 0) {
        return file_error(directory, "create", GATHERING, error);
    }
    status = read_whole(directory, IDENTITY_UNFINISHED, &text, error);
    if (status == STATUS_OK) {
        status =
            write_durably(directory, mark, IDENTITY_UNFINISHED ".new", buffer_slice(&text), error);
    }
    buffer_close(&text);
    return status == STATUS_NOT_FOUND ? sync_top(directory, error) : status;
}

enum status replacement_begin(struct replacement *replacement, const char *note,
                              struct error *error)
{
    struct buffer text = BUFFER_EMPTY;
    enum status status = create_gathering(replacement->directory, error);

    choose_folder(replacement);
    /* Cannot be truncated. */
    (void)snprintf(replacement->note, sizeof replacement->note, "%s", note);
    buffer_append_format(&text, "%s\n%s\n%s\n%s\n", commands[replacement->kind],
                         replacement->cluster_id[0] == '\0' ? NO_CLUSTER : replacement->cluster_id,
                         replacement->folder, note);
    if (status == STATUS_OK) {
        status = write_durably(replacement->directory, IDENTITY_UNFINISHED,
                               IDENTITY_UNFINISHED ".new", buffer_slice(&text), error);
    }
    replacement->has_begun = status == STATUS_OK;
    buffer_close(&text);
    return status;
}

static enum status move_old_node(const struct replacement *replacement, struct error *error)
{
    const struct identity_directory *directory = replacement->directory;

    if (exists(directory->fd, GATHERING)) {
        const enum status status = move_node(directory, GATHERING, false, error);

        if (status != STATUS_OK) {
            return status;
        }
        if (renameat(directory->fd, GATHERING, directory->fd, replacement->folder) != 0) {
            return file_error(directory, "rename", GATHERING, error);
        }
    } else if (!exists(directory->fd, replacement->folder)) {
        return file_error(directory, "find the old data in", replacement->folder, error);
    }
    return sync_top(directory, error);
}

enum status replacement_write_url(struct replacement *replacement, const char *url,
                                  struct error *error)
{
    return write_durably(replacement->directory, REPLACEMENT_REJOIN, REPLACEMENT_REJOIN ".new",
                         slice_of_string(url), error);
}

enum status replacement_swap(struct replacement *replacement, struct error *error)
{
    const struct identity_directory *directory = replacement->directory;
    enum status status = move_old_node(replacement, error);

    if (status != STATUS_OK) {
        return status;
    }
    if (replacement->kind == REPLACEMENT_BY_JOINING) {
        return replacement_write_url(replacement, replacement->note, error);
    }
    if (exists(directory->fd, NEW_NODE)) {
        status = move_node(directory, NEW_NODE, true, error);
    }
    if (status == STATUS_OK && !exists(directory->fd, "identity")) {
        /* Fail so that the marker stays. Otherwise the node would start without data. */
        return file_error(directory, "find the restored node in", NEW_NODE, error);
    }
    return status == STATUS_OK ? file_tree_remove(directory->path, REPLACEMENT_FOLDER, error)
                               : status;
}

enum status replacement_end(struct replacement *replacement, struct error *error)
{
    const struct identity_directory *directory = replacement->directory;

    if (unlinkat(directory->fd, IDENTITY_UNFINISHED, 0) != 0) {
        return file_error(directory, "remove", IDENTITY_UNFINISHED, error);
    }
    replacement->has_begun = false;
    return sync_top(directory, error);
}

/* --- Finding data left over from old replacements --- */

bool replacement_has_leftovers(const char *path, uint64_t wall_ms)
{
    DIR *directory = opendir(path);
    const struct dirent *entry;
    bool is_found = false;

    if (directory == NULL) {
        return false; /* Not reported here: the watcher thread detects a missing data directory. */
    }
    while (!is_found && (entry = readdir(directory)) != NULL) {
        const char *name = entry->d_name;
        struct stat facts;

        is_found = (strncmp(name, PREFIX, strlen(PREFIX)) == 0 || strcmp(name, NEW_NODE) == 0) &&
                   fstatat(dirfd(directory), name, &facts, 0) == 0 &&
                   (uint64_t)facts.st_mtime * 1000 + REPLACEMENT_LEFTOVER_DAYS * DAY_MS < wall_ms;
    }
    (void)closedir(directory); /* The directory was only read. */
    return is_found;
}
