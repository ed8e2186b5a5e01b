#include "storage/snapshot/clone.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/files.h"

#define DATA_FILE   "/data.mdb"
#define LOCK_FILE   "/store.lock"
#define PIECE_BYTES (1U << 30) /* Maximum bytes per system call. */

bool clone_has_store(const char *directory)
{
    char *path = files_join(directory, DATA_FILE);
    const bool exists = access(path, F_OK) == 0;

    free(path);
    return exists;
}

/* Take a shared lock on the store. The lock file is never created, because the source may be a
 * read-only volume snapshot. If it does not exist, *@fd is -1. */
static enum status lock_state(const char *state, int *fd, struct error *error)
{
    char *path = files_join(state, LOCK_FILE);
    enum status status = STATUS_OK;

    *fd = open(path, O_RDONLY | O_CLOEXEC);
    if (*fd < 0 && errno != ENOENT) {
        status = files_error("open", path, error);
    } else if (*fd >= 0 && flock(*fd, LOCK_SH | LOCK_NB) != 0) {
        status = errno == EWOULDBLOCK
                     ? error_set(error, STATUS_BUSY, "\"%s\" is in use: stop its node first", state)
                     : files_error("lock", path, error);
    }
    free(path);
    return status;
}

/* Try copy_file_range(), which shares blocks where the file system supports it. That call may fail
 * across file systems, so fall back to sendfile(). */
static enum status copy_bytes(int from, int to, const char *path, struct error *error)
{
    bool may_share = true;

    for (;;) {
        const ssize_t n = may_share ? copy_file_range(from, NULL, to, NULL, PIECE_BYTES, 0)
                                    : sendfile(to, from, NULL, PIECE_BYTES);

        if (n == 0) {
            return STATUS_OK;
        }
        if (n < 0 && errno != EINTR) {
            if (!may_share) {
                return files_error("copy", path, error);
            }
            may_share = false;
        }
    }
}

static enum status copy_data(const char *state, const char *directory, struct error *error)
{
    char *from_path = files_join(state, DATA_FILE);
    char *to_path = files_join(directory, DATA_FILE);
    const int from = open(from_path, O_RDONLY | O_CLOEXEC);
    enum status status = from >= 0 ? STATUS_OK : files_error("open", from_path, error);

    if (status == STATUS_OK && mkdir(directory, 0700) != 0) {
        status = files_error("create directory", directory, error);
    }
    if (status == STATUS_OK) {
        const int to = open(to_path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

        status = to >= 0 ? copy_bytes(from, to, from_path, error)
                         : files_error("create", to_path, error);
        if (status == STATUS_OK && fsync(to) != 0) {
            status = files_error("flush", to_path, error);
        }
        if (to >= 0) {
            (void)close(to); /* Already synced, or the copy has failed anyway. */
        }
    }
    if (from >= 0) {
        (void)close(from); /* The file was only read. */
    }
    free(to_path);
    free(from_path);
    return status == STATUS_OK ? files_sync_parent(directory, error) : status;
}

enum status clone_store(const char *from, const char *to, struct error *error)
{
    int lock_fd = -1;
    enum status status = lock_state(from, &lock_fd, error);

    if (status == STATUS_OK) {
        status = copy_data(from, to, error);
    }
    if (lock_fd >= 0) {
        (void)close(lock_fd); /* Releases the lock; nothing was written. */
    }
    return status;
}
