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
/* A symbolic link, because that is created together with its text. */
#define MARK       "created-as"
#define MARK_BYTES (NAME_MAX + 32)
#define OPEN_FLAGS (O_RDONLY | O_DIRECTORY | O_NOFOLLOW)

/* The mark that is right for what is at @path now. False: nothing of this user's is there. */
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

/* The data goes before the mark, so that the next start can finish an interrupted removal. */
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

/* @parent ends with a slash. What cannot be opened belongs to another user, or is gone. */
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
            (void)close(fd); /* Only read. */
        }
        free(path);
    }
    (void)closedir(list); /* Only read. */
}

/* The lock comes before the mark, or another start could take the directory for abandoned. */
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
        (void)close(fd); /* Only read. */
    }
    (void)rmdir(path); /* The first error is reported. */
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
    (void)close(directory->fd); /* Only read. */
    free(directory->path);
}
