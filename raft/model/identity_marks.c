/* Reads and writes a data directory's marker files, such as "damaged", "doubt" and "unfinished".
 * identity.h lists them and their effects. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/files.h"
#include "base/os/saved_text.h"
#include "raft/model/identity_private.h"

#define FILE_DAMAGED    IDENTITY_DAMAGED
#define FILE_UNFINISHED IDENTITY_UNFINISHED
#define PART_KEY        "part="

/* --- Reading --- */

static void take_reason(struct slice text, char reason[ERROR_MAX_TEXT])
{
    size_t size = 0;

    for (; size < text.size && size < ERROR_MAX_TEXT - 1 && text.data[size] != '\n'; size++) {
        reason[size] =
            (char)(text.data[size] >= ' ' && text.data[size] <= '~' ? text.data[size] : '?');
    }
    reason[size] = '\0';
    if (size == 0) {
        (void)snprintf(reason, ERROR_MAX_TEXT, "the reason is unknown"); /* Cannot be truncated. */
    }
}

static enum data_part take_part(struct slice text)
{
    const uint8_t *end = text.size == 0 ? NULL : memchr(text.data, '\n', text.size);
    struct slice line;

    text = slice_from(text, end == NULL ? text.size : (size_t)(end - text.data));
    while (saved_text_next_line(&text, &line)) {
        if (slice_equals_string(slice_trim(line), PART_KEY "state")) {
            return DATA_PART_STATE;
        }
        if (slice_equals_string(slice_trim(line), PART_KEY "log")) {
            return DATA_PART_LOG;
        }
    }
    return DATA_PART_NONE;
}

enum status identity_load_mark(const char *path, const char *name, struct data_mark *mark,
                               struct error *error)
{
    char *directory = files_join(path, "/");
    char *file = files_join(directory, name);
    const int fd = open(file, O_RDONLY | O_CLOEXEC);
    char text[2 * ERROR_MAX_TEXT];
    const ssize_t got = fd < 0 ? -1 : read(fd, text, sizeof text);
    enum status status = STATUS_OK;

    *mark = (struct data_mark){.is_set = got >= 0};
    if (got < 0 && errno != ENOENT && errno != ENOTDIR) {
        status = files_error("read", file, error);
        mark->is_set = access(file, F_OK) == 0;
    }
    if (mark->is_set) {
        take_reason(slice_of(text, got < 0 ? 0 : (size_t)got), mark->reason);
        mark->part = take_part(slice_of(text, got < 0 ? 0 : (size_t)got));
    }
    if (fd >= 0) {
        (void)close(fd); /* The file was only read. */
    }
    free(file);
    free(directory);
    return status;
}

bool identity_read_mark(const char *path, const char *mark, char reason[ERROR_MAX_TEXT])
{
    struct data_mark found;
    const bool is_read = identity_load_mark(path, mark, &found, NULL) == STATUS_OK;

    (void)is_read; /* An unreadable marker is reported with an unknown reason. */
    memcpy(reason, found.reason, sizeof found.reason);
    return found.is_set;
}

enum status refuse_if_marked(const struct identity_directory *directory, const char *file,
                             enum status refusal, const char *what, const char *advice,
                             struct error *error)
{
    struct buffer reason = BUFFER_EMPTY;
    struct error read_error;
    size_t size = 0;
    enum status status = read_whole(directory, file, &reason, &read_error);

    if (status == STATUS_NOT_FOUND) {
        status = STATUS_OK;
        goto out;
    }
    /* A failed read does not prove that the marker exists: open() also fails when descriptors
     * run out, for example. If it does not exist, return the read error instead of @refusal. */
    if (status != STATUS_OK && faccessat(directory->fd, file, F_OK, 0) != 0) {
        status = error_set(error, status, "%s", error_quote(&read_error));
        goto out;
    }
    if (status != STATUS_OK) {
        buffer_clear(&reason);
        buffer_append_string(&reason, read_error.text);
    }
    while (size < reason.size && size < 256 && reason.data[size] != '\n') {
        size++;
    }
    status = error_set(error, refusal, "data directory \"%s\" %s (%.*s): %s", directory->path, what,
                       (int)size, (const char *)reason.data, advice);
out:
    buffer_close(&reason);
    return status;
}

enum status refuse_if_damaged(const struct identity_directory *directory, struct error *error)
{
    return refuse_if_marked(directory, FILE_DAMAGED, STATUS_CORRUPT,
                            "was previously marked as damaged", IDENTITY_WHAT_TO_DO, error);
}

/* --- Writing --- */

enum status identity_write_mark(const char *path, const char *name, const char *reason,
                                enum data_part part, struct error *error)
{
    struct identity_directory *directory = new_directory(path);
    enum status status = open_directory(directory, error);
    struct buffer text = BUFFER_EMPTY;
    char temporary[64];

    for (; *reason != '\0'; reason++) {
        buffer_append_byte(&text, (uint8_t)(*reason == '\n' ? ' ' : *reason));
    }
    if (part != DATA_PART_NONE) {
        buffer_append_format(&text, "\n" PART_KEY "%s\n", data_part_name(part));
    }
    /* Threads may find damage concurrently, so each has its own temporary file. The last rename
     * wins. The name cannot be truncated. */
    (void)snprintf(temporary, sizeof temporary, "%s.new-%ld", name, (long)gettid());
    if (status == STATUS_OK) {
        status = write_durably(directory, name, temporary, buffer_slice(&text), error);
    }
    buffer_close(&text);
    identity_close(directory);
    return status;
}

enum status identity_mark_removed(struct identity_directory *directory, const char *reason)
{
    return write_durably(directory, FILE_REMOVED, FILE_REMOVED ".new", slice_of_string(reason),
                         NULL);
}

enum status identity_set_doubt(struct identity_directory *directory, const char *reason,
                               struct error *error)
{
    if (reason != NULL) {
        struct data_mark old;
        const enum status status = identity_load_mark(directory->path, IDENTITY_DOUBT, &old, error);

        return status != STATUS_OK || old.part != DATA_PART_NONE
                   ? status
                   : write_durably(directory, IDENTITY_DOUBT, IDENTITY_DOUBT ".new",
                                   slice_of_string(reason), error);
    }
    if (unlinkat(directory->fd, IDENTITY_DOUBT, 0) != 0) {
        return errno == ENOENT ? STATUS_OK : file_error(directory, "remove", IDENTITY_DOUBT, error);
    }
    return fsync(directory->fd) == 0 ? STATUS_OK
                                     : file_error(directory, "flush", IDENTITY_DOUBT, error);
}

/* --- Offline commands --- */

/* Parse the "unfinished" marker. Its first line is the offline command, and its second is the id
 * of the cluster that the directory belonged to. */
static void parse_unfinished(struct slice text, struct slice *command,
                             struct identity_unfinished *unfinished)
{
    const uint8_t *end = text.size == 0 ? NULL : memchr(text.data, '\n', text.size);

    *command = slice_of(text.data, end == NULL ? text.size : (size_t)(end - text.data));
    text = end == NULL ? slice_of(NULL, 0) : slice_from(text, command->size + 1);
    unfinished->is_there = true;
    unfinished->cluster_id[0] = '\0';
    if (text.size > IDENTITY_CLUSTER_BYTES) {
        memcpy(unfinished->cluster_id, text.data, IDENTITY_CLUSTER_BYTES);
        unfinished->cluster_id[IDENTITY_CLUSTER_BYTES] = '\0';
    }
}

enum status check_unfinished(const struct identity_directory *directory, bool is_any_allowed,
                             const char *command, struct identity_unfinished *unfinished,
                             struct error *error)
{
    struct buffer text = BUFFER_EMPTY;
    enum status status = read_whole(directory, FILE_UNFINISHED, &text, error);
    struct slice found;

    *unfinished = (struct identity_unfinished){.is_there = false};
    if (status == STATUS_NOT_FOUND) {
        status = STATUS_OK;
    } else if (status == STATUS_OK) {
        parse_unfinished(buffer_slice(&text), &found, unfinished);
        if (!is_any_allowed && (command == NULL || !slice_equals_string(found, command))) {
            status = error_set(error, STATUS_INVALID,
                               "data directory \"%s\" is incomplete because \"%.*s\" was "
                               "interrupted: run that command again%s",
                               directory->path, (int)(found.size < 128 ? found.size : 128),
                               (const char *)found.data,
                               slice_equals_string(found, IDENTITY_RESTORE) ? ", without --prepare"
                                                                            : "");
        }
    }
    buffer_close(&text);
    return status;
}

enum status identity_begin_change(struct identity_directory *directory, const char *command,
                                  struct error *error)
{
    struct buffer line = BUFFER_EMPTY;
    enum status status;

    /* Remove the "temporary" marker, or a start with --temporary would wipe the command's work. */
    if (unlinkat(directory->fd, IDENTITY_TEMPORARY, 0) != 0 && errno != ENOENT) {
        return file_error(directory, "remove", IDENTITY_TEMPORARY, error);
    }
    buffer_append_format(&line, "%s\n%s\n", command, directory->stored.cluster_id);
    status = write_durably(directory, FILE_UNFINISHED, FILE_UNFINISHED ".new", buffer_slice(&line),
                           error);
    buffer_close(&line);
    return status;
}

enum status identity_end_change(struct identity_directory *directory,
                                const struct identity *identity, struct error *error)
{
    enum status status;

    directory->stored = (struct identity){.stage = IDENTITY_EMPTY};
    directory->cluster = (struct identity_cluster){.level = 0};
    status = identity_store(directory, identity, error);
    if (status == STATUS_OK) {
        status = identity_set_doubt(directory, NULL, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    /* Delete the "removed" and "diverged" markers, which applied only to the old cluster. */
    if (unlinkat(directory->fd, FILE_REMOVED, 0) != 0 && errno != ENOENT) {
        return file_error(directory, "remove", FILE_REMOVED, error);
    }
    if (unlinkat(directory->fd, IDENTITY_DIVERGED, 0) != 0 && errno != ENOENT) {
        return file_error(directory, "remove", IDENTITY_DIVERGED, error);
    }
    if (unlinkat(directory->fd, FILE_UNFINISHED, 0) != 0 && errno != ENOENT) {
        return file_error(directory, "remove", FILE_UNFINISHED, error);
    }
    return fsync(directory->fd) == 0 ? STATUS_OK
                                     : file_error(directory, "flush", FILE_UNFINISHED, error);
}
