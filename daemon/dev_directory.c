#include "daemon/dev_directory.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/file_tree.h"
#include "base/os/files.h"
#include "base/os/log.h"

#define PREFIX "holdfast-dev-"
/* The name of the marker that identifies a directory created here (dev_directory.h). It is a
 * symbolic link, because a link is created atomically with its contents. */
#define MARK       "created-as"
#define MARK_BYTES (NAME_MAX + 32)
#define OPEN_FLAGS (O_RDONLY | O_DIRECTORY | O_NOFOLLOW)

/* Format the marker that the directory now at @path should have. Returns false if @path does not
 * exist, or belongs to another user. */
static bool format_mark(const char *path, char mark[MARK_BYTES])
{
    struct stat facts;

    return lstat(path, &facts) == 0 && facts.st_uid == geteuid() &&
           snprintf(mark, MARK_BYTES, "%s:%llu", strrchr(path, '/') + 1,
                    (unsigned long long)facts.st_ino) > 0;
}

static bool is_marked(const char *path, int fd)
{
    char expected[MARK_BYTES];
    char found[MARK_BYTES] = "";

    return format_mark(path, expected) && readlinkat(fd, MARK, found, sizeof found - 1) > 0 &&
           strcmp(found, expected) == 0;
}

/* Remove the directory if it has a valid marker and no other process has locked it. The data is
 * removed before the marker, so that the next start can finish an interrupted removal. */
static void remove_if_unused(const char *path, int fd)
{
    struct error error;

    if (!is_marked(path, fd) || flock(fd, LOCK_EX | LOCK_NB) != 0) {
        return;
    }
    if (file_tree_remove(path, DEV_DIRECTORY_DATA, &error) != STATUS_OK ||
        files_remove_directory(path, &error) != STATUS_OK) {
        log_warn("daemon", "%s", error.text);
    }
}

/* @parent must end with a slash. Entries that cannot be opened are skipped: usually they belong to
 * another user, or no longer exist. */
static void remove_abandoned(const char *parent)
{
    DIR *list = opendir(parent);
    const struct dirent *entry;

    if (list == NULL) {
        return;
    }
    while ((entry = readdir(list)) != NULL) {
        char *path;
        int fd;

        if (strncmp(entry->d_name, PREFIX, strlen(PREFIX)) != 0) {
            continue;
        }
        path = files_join(parent, entry->d_name);
        fd = open(path, OPEN_FLAGS);
        if (fd >= 0) {
            remove_if_unused(path, fd);
            (void)close(fd); /* Opened read-only. */
        }
        free(path);
    }
    (void)closedir(list); /* Opened read-only. */
}

/* Locks the directory before marking it, or another start could remove it as abandoned. */
static enum status create(char *path, int *locked, struct error *error)
{
    char mark[MARK_BYTES];
    enum status status;
    int fd;

    if (mkdtemp(path) == NULL) {
        return files_error("create", path, error);
    }
    fd = open(path, OPEN_FLAGS);
    if (fd >= 0 && flock(fd, LOCK_EX) == 0 && format_mark(path, mark) &&
        symlinkat(mark, fd, MARK) == 0) {
        *locked = fd;
        return STATUS_OK;
    }
    status = files_error("lock and mark", path, error);
    if (fd >= 0) {
        (void)close(fd); /* Opened read-only. */
    }
    (void)rmdir(path); /* Best effort; the earlier error is the one reported. */
    return status;
}

enum status dev_directory_open(struct dev_directory *directory, struct error *error)
{
    const char *variable = getenv("TMPDIR");
    char *parent = files_join(variable == NULL || variable[0] == '\0' ? "/tmp" : variable, "/");
    char *path = files_join(parent, PREFIX "XXXXXX");

    remove_abandoned(parent);
    free(parent);
    if (create(path, &directory->fd, error) != STATUS_OK) {
        free(path);
        return error_prefix(error, "TMPDIR must be a writable directory");
    }
    directory->path = path;
    return STATUS_OK;
}

void dev_directory_close(struct dev_directory *directory)
{
    remove_if_unused(directory->path, directory->fd);
    (void)close(directory->fd); /* Opened read-only. */
    free(directory->path);
}
