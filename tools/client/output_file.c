#include "tools/client/output_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/core/memory.h"
#include "base/os/files.h"

#define MAX_LINKS 40 /* The kernel's limit on chained symbolic links. */

/* --- Path resolution --- */

/* The file descriptor that @path names, as "-" and /dev/fd/3 do, or -1. The caller duplicates it:
 * reopening the path would write from offset 0 of a file that the shell opened for appending. */
static int named_descriptor(const char *path)
{
    static const char *const directories[] = {"/dev/fd/", "/proc/self/fd/"};

    if (strcmp(path, "-") == 0 || strcmp(path, "/dev/stdout") == 0) {
        return STDOUT_FILENO;
    }
    if (strcmp(path, "/dev/stderr") == 0) {
        return STDERR_FILENO;
    }
    for (size_t i = 0; i < sizeof directories / sizeof directories[0]; i++) {
        size_t size = strlen(directories[i]);
        const char *number = path + size;

        if (strncmp(path, directories[i], size) == 0 && number[0] != '\0' && strlen(number) < 8 &&
            strspn(number, "0123456789") == strlen(number)) {
            return (int)strtol(number, NULL, 10);
        }
    }
    return -1;
}

static bool is_same_file(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

/* Resolve @target, the content of the symbolic link @from. The caller frees the result. */
static char *join_link(const char *from, const char *target)
{
    char *copy = memory_copy_string(from);
    char *directory = files_join(dirname(copy), "/");
    char *joined = target[0] == '/' ? memory_copy_string(target) : files_join(directory, target);

    free(directory);
    free(copy);
    return joined;
}

/* Follow symbolic links to the final path, which need not exist. The caller frees the result. */
static char *follow_links(const char *path)
{
    char *current = memory_copy_string(path);

    for (unsigned i = 0; i < MAX_LINKS; i++) {
        char target[PATH_MAX];
        ssize_t size = readlink(current, target, sizeof target - 1);
        char *next;

        if (size < 0) {
            break; /* Not a link. Any other error is reported when the file is opened. */
        }
        target[size] = '\0';
        next = join_link(current, target);
        free(current);
        current = next;
    }
    return current;
}

/* --- Streams --- */

static enum status take_stream(struct output_file *file, int fd, const char *path,
                               struct error *error)
{
    struct stat here;
    struct stat standard;

    if (isatty(fd) == 1) {
        (void)close(fd); /* Nothing was written. */
        return error_set(error, STATUS_INVALID,
                         "\"%s\" is a terminal, which cannot display this file: redirect the "
                         "output or specify a file",
                         path);
    }
    (void)signal(SIGPIPE, SIG_IGN); /* Fails only for an invalid signal. */
    file->fd = fd;
    file->is_stream = true;
    file->is_stdout = fstat(fd, &here) == 0 && !S_ISCHR(here.st_mode) &&
                      fstat(STDOUT_FILENO, &standard) == 0 && is_same_file(&here, &standard);
    return STATUS_OK;
}

static enum status open_stream(struct output_file *file, const char *path, int named,
                               struct error *error)
{
    int fd = named >= 0 ? fcntl(named, F_DUPFD_CLOEXEC, STDERR_FILENO + 1)
                        : open(path, O_WRONLY | O_CLOEXEC | O_NOCTTY);

    return fd < 0 ? files_error("open", path, error) : take_stream(file, fd, path, error);
}

/* --- Regular files --- */

/* True if @path still names the file open as @fd. Another command may have renamed or deleted
 * it. */
static bool is_still(int fd, const char *path)
{
    struct stat opened;
    struct stat there;

    return fstat(fd, &opened) == 0 && stat(path, &there) == 0 && is_same_file(&opened, &there);
}

/* Open and lock PATH.partial. A file left by an earlier command is reused, unless that command
 * is still running and holds the lock. */
static enum status open_partial(struct output_file *file, struct error *error)
{
    for (;;) {
        int fd = open(file->partial, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
        enum status status = STATUS_OK;

        if (fd < 0) {
            return files_error("create", file->partial, error);
        }
        if (flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
            status = error_set(error, STATUS_BUSY, "another command is writing \"%s\"", file->path);
        } else if (is_still(fd, file->partial)) {
            if (ftruncate(fd, 0) == 0) {
                file->fd = fd;
                return STATUS_OK;
            }
            status = files_error("empty", file->partial, error);
        }
        (void)close(fd); /* Nothing was written. */
        if (status != STATUS_OK) {
            return status;
        }
    }
}

enum status output_file_open(const char *path, struct output_file *file, struct error *error)
{
    int named = named_descriptor(path);
    struct stat there;
    enum status status;

    *file = (struct output_file){.fd = -1};
    if (named >= 0) {
        return open_stream(file, path, named, error);
    }
    if (stat(path, &there) == 0 && !S_ISREG(there.st_mode)) {
        return S_ISDIR(there.st_mode)
                   ? error_set(error, STATUS_INVALID, "\"%s\" is a directory: specify a file", path)
                   : open_stream(file, path, -1, error);
    }
    file->path = follow_links(path);
    file->partial = files_join(file->path, ".partial");
    status = open_partial(file, error);
    if (status != STATUS_OK) {
        free(file->path);
        free(file->partial);
    }
    return status;
}

enum status output_file_finish(struct output_file *file, struct error *error)
{
    /* Ignore fsync() errors that only mean that a stream, such as a pipe, cannot be synced. */
    if (fsync(file->fd) != 0 && !(file->is_stream && errno != EIO && errno != ENOSPC)) {
        return files_error("write", file->is_stream ? "the output" : file->partial, error);
    }
    if (file->is_stream) {
        return STATUS_OK;
    }
    if (rename(file->partial, file->path) != 0) {
        return files_error("replace", file->path, error);
    }
    free(file->partial);
    file->partial = NULL;
    return files_sync_parent(file->path, error);
}

void output_file_close(struct output_file *file)
{
    if (file->partial != NULL) {
        /* If this fails, the next command that writes the same path reuses the partial file. */
        (void)unlink(file->partial);
    }
    (void)close(file->fd); /* The data was either synced or is being discarded. */
    free(file->path);
    free(file->partial);
}
