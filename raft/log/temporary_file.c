#include "raft/log/temporary_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "base/os/interposed.h"

/* Starts with "tmp-", so that libraft ignores these files, and deletes them at its next start. */
#define NAME_PREFIX "tmp-checkpoint-"

typedef int open_fn(uv_loop_t *loop, uv_fs_t *request, const char *path, int flags, int mode,
                    uv_fs_cb cb);

static open_fn *next_open(void)
{
    static interposed_fn *_Atomic found;

    return (open_fn *)interposed_original(&found, "uv_fs_open");
}

/* A log checkpoint has two files open at once, so alternate between two names. A name can be
 * reused, because its previous file has been linked to its final name or abandoned by then. */
static int open_named(uv_fs_t *request, const char *directory, int flags, int mode)
{
    static atomic_uint turn;
    char path[PATH_MAX];
    int length = snprintf(path, sizeof path, "%s/" NAME_PREFIX "%u", directory,
                          atomic_fetch_add(&turn, 1) % 2);

    if (length < 0 || (size_t)length >= sizeof path) {
        return UV_ENAMETOOLONG;
    }
    (void)unlink(path); /* If the old file remains, O_EXCL fails below. */
    return next_open()(NULL, request, path, (flags & ~O_TMPFILE) | O_CREAT | O_EXCL, mode, NULL);
}

/* Overrides libuv's uv_fs_open(), adding a fallback for O_TMPFILE. */
int uv_fs_open(uv_loop_t *loop, uv_fs_t *request, const char *path, int flags, int mode,
               uv_fs_cb cb)
{
    int rv = next_open()(loop, request, path, flags, mode, cb);

    if (rv >= 0 || cb != NULL || (flags & O_TMPFILE) != O_TMPFILE) {
        return rv;
    }
    /* Fall back after any error, because the code for "unsupported" varies by system. */
    return open_named(request, path, flags, mode);
}

static enum status fail(const char *directory, const char *what, int number, struct error *error)
{
    enum status status = status_from_errno(number);

    if (status == STATUS_DISK_FULL) {
        return error_set(error, status, "the disk of \"%s\" is full", directory);
    }
    return error_set(error, status == STATUS_IO ? status : STATUS_INVALID,
                     "the file system of \"%s\" cannot hold the log: it does not allow %s (%s); "
                     "use a local disk with ext4 or XFS",
                     directory, what, strerror(number));
}

enum status temporary_file_probe(const char *directory, struct error *error)
{
    char name[PATH_MAX];
    char open_file[64];
    uv_fs_t request;
    int number = 0;
    int fd = uv_fs_open(NULL, &request, directory, O_TMPFILE | O_WRONLY, S_IRUSR | S_IWUSR, NULL);

    if (fd < 0) {
        return fail(directory, "new files", -fd, error);
    }
    (void)snprintf(open_file, sizeof open_file, "/proc/self/fd/%d", fd); /* Cannot be truncated. */
    if (snprintf(name, sizeof name, "%s/" NAME_PREFIX "probe", directory) >= (int)sizeof name) {
        number = ENAMETOOLONG;
    } else {
        (void)unlink(name); /* An interrupted start may have left this file. */
        if (linkat(AT_FDCWD, open_file, AT_FDCWD, name, AT_SYMLINK_FOLLOW) != 0) {
            number = errno;
        }
        (void)unlink(name); /* If this fails, libraft removes the file at startup. */
    }
    (void)close(fd); /* Nothing was written. */
    if (number == 0) {
        return STATUS_OK;
    }
    if (access("/proc/self/fd", X_OK) != 0) {
        return error_set(error, STATUS_INVALID,
                         "/proc is not mounted, but the log requires it: mount it");
    }
    return fail(directory, "links to open files", number, error);
}
