#include "base/os/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/core/memory.h"
#include "base/os/foreground.h"
#include "base/os/log.h"
#include "base/os/usage.h"

enum status files_error(const char *action, const char *path, struct error *error)
{
    int number = errno;

    return error_set(error, status_from_errno(number), "could not %s \"%s\": %s", action, path,
                     strerror(number));
}

void files_hold_standard(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        /* The lowest number that is free is this one. The root is there without /dev, too. */
        if (fcntl(fd, F_GETFD) < 0 &&
            open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY) < 0 &&
            open("/", O_RDONLY) < 0) {
            return; /* No more descriptors: nothing else is opened, either. */
        }
    }
}

enum status files_write(int fd, struct slice bytes, const char *path, struct error *error)
{
    while (bytes.size > 0) {
        ssize_t n = write(fd, bytes.data, bytes.size);

        if (n < 0 && errno != EINTR) {
            return files_error("write", path, error);
        }
        bytes = slice_from(bytes, n > 0 ? (size_t)n : 0);
    }
    return STATUS_OK;
}

bool files_sync_range(int fd, uint64_t offset, size_t size, unsigned flags)
{
    return sync_file_range(fd, (off_t)offset, (off_t)size, flags) == 0 ||
           errno == ESPIPE ||                 /* It is no file. */
           errno == ENOSYS || errno == EPERM; /* A sandbox does not know the call. */
}

/* Start writing the slice that ends at @end to the disk, and wait for the slice before it. */
static bool write_back(int fd, uint64_t end)
{
    const unsigned wait =
        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    const uint64_t start = end - FILES_GENTLE_BYTES;

    return files_sync_range(fd, start, FILES_GENTLE_BYTES, SYNC_FILE_RANGE_WRITE) &&
           (start == 0 ||
            files_sync_range(fd, start - FILES_GENTLE_BYTES, FILES_GENTLE_BYTES, wait));
}

/* The write() calls are sliced too, because a kernel with large folios writes back a whole one. */
enum status files_write_gently(int fd, uint64_t offset, struct slice bytes, const char *path,
                               struct error *error)
{
    while (bytes.size > 0) {
        const size_t room = FILES_GENTLE_BYTES - offset % FILES_GENTLE_BYTES;
        const size_t size = bytes.size < room ? bytes.size : room;
        enum status status;

        foreground_yield();
        status = files_write(fd, slice_of(bytes.data, size), path, error);
        if (status != STATUS_OK) {
            return status;
        }
        offset += size;
        bytes = slice_from(bytes, size);
        if (size == room && !write_back(fd, offset)) {
            return files_error("write", path, error);
        }
    }
    return STATUS_OK;
}

enum status files_read(int fd, uint64_t offset, size_t size, const char *path, struct buffer *bytes,
                       struct error *error)
{
    uint8_t *place = buffer_reserve(bytes, size);
    size_t done = 0;

    while (done < size) {
        ssize_t n = pread(fd, place + done, size - done, (off_t)(offset + done));

        if (n < 0 && errno != EINTR) {
            return files_error("read", path, error);
        }
        if (n == 0) {
            break;
        }
        done += n > 0 ? (size_t)n : 0;
    }
    (void)buffer_extend(bytes, done); /* The bytes are there already. */
    return STATUS_OK;
}

enum status files_read_gently(int fd, uint64_t offset, size_t size, const char *path,
                              struct buffer *bytes, struct error *error)
{
    const uint64_t end = offset + size;

    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM); /* Only advice. */
    while (offset < end) {
        /* Aligned, because the kernel drops only whole pages. */
        const uint64_t boundary = offset - offset % FILES_GENTLE_BYTES + FILES_GENTLE_BYTES;
        const size_t wanted = (size_t)((boundary < end ? boundary : end) - offset);
        const size_t before = bytes->size;
        const uint64_t read_before = usage_thread_read_bytes();
        enum status status;

        foreground_yield();
        status = files_read(fd, offset, wanted, path, bytes, error);
        if (status != STATUS_OK) {
            return status;
        }
        if (usage_thread_read_bytes() != read_before) {
            (void)posix_fadvise(fd, (off_t)offset, (off_t)wanted, POSIX_FADV_DONTNEED);
        }
        if (bytes->size - before < wanted) {
            break;
        }
        offset += wanted;
    }
    return STATUS_OK;
}

enum status files_space(const char *path, struct files_space *space, struct error *error)
{
    struct statvfs facts;

    if (statvfs(path, &facts) != 0) {
        return files_error("get the free space of", path, error);
    }
    *space = (struct files_space){.total_bytes = UINT64_MAX, .free_bytes = UINT64_MAX};
    if (facts.f_blocks != 0) {
        space->total_bytes = (uint64_t)facts.f_blocks * facts.f_frsize;
        space->free_bytes = (uint64_t)facts.f_bavail * facts.f_frsize;
    }
    return STATUS_OK;
}

uint64_t files_free_soon(const struct files_temporary *temporary, uint64_t free_bytes)
{
    return temporary->count == NULL || free_bytes == UINT64_MAX
               ? free_bytes
               : free_bytes + temporary->count(temporary->data, free_bytes);
}

char *files_join(const char *a, const char *b)
{
    size_t size = strlen(a) + strlen(b) + 1;
    char *joined = memory_new(size);

    (void)snprintf(joined, size, "%s%s", a, b); /* Fits. */
    return joined;
}

enum status files_absolute(const char *path, char **absolute, struct error *error)
{
    char *here;
    size_t size;

    if (path[0] == '/') {
        *absolute = memory_copy_string(path);
        return STATUS_OK;
    }
    here = getcwd(NULL, 0);
    if (here == NULL) {
        return files_error("find the parent directory of", path, error);
    }
    while (path[0] == '.' && path[1] == '/') {
        path += 2 + strspn(path + 2, "/");
    }
    if (path[0] == '\0' || strcmp(path, ".") == 0) {
        *absolute = here;
        return STATUS_OK;
    }
    size = strlen(here) + strlen(path) + 2;
    *absolute = memory_new(size);
    (void)snprintf(*absolute, size, "%s%s%s", here, here[1] == '\0' ? "" : "/", path); /* Fits. */
    free(here);
    return STATUS_OK;
}

enum status files_empty_directory(const char *path, struct error *error)
{
    DIR *opened = opendir(path);
    const struct dirent *entry;
    enum status status = STATUS_OK;
    int rv = opened == NULL && errno != ENOENT ? -1 : 0;

    while (rv == 0 && opened != NULL && (entry = readdir(opened)) != NULL) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            rv = unlinkat(dirfd(opened), entry->d_name, 0);
        }
    }
    if (rv != 0) {
        status = files_error("empty", path, error);
    }
    if (opened != NULL) {
        (void)closedir(opened); /* Only read. */
    }
    return status;
}

enum status files_remove_directory(const char *path, struct error *error)
{
    enum status status = files_empty_directory(path, error);

    if (status == STATUS_OK && rmdir(path) != 0 && errno != ENOENT) {
        status = files_error("remove", path, error);
    }
    return status;
}

enum status files_sync_parent(const char *path, struct error *error)
{
    char copy[PATH_MAX];
    enum status status = STATUS_OK;
    int fd = -1;

    errno = ENAMETOOLONG;
    if (strlen(path) < sizeof copy) {
        memcpy(copy, path, strlen(path) + 1);
        fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    }
    if (fd < 0 || fsync(fd) != 0) {
        status = files_error("sync the directory of", path, error);
    }
    if (fd >= 0) {
        (void)close(fd); /* Nothing was written through it. */
    }
    return status;
}

/* If running as root, give the file to the owner of its directory, so the daemon can read it. */
static void give_to_owner(int fd, const char *path)
{
    const char *end = strrchr(path, '/');
    char *directory = end == NULL ? memory_copy_string(".") : memory_copy_string(path);
    struct stat facts;

    if (end != NULL) {
        directory[end == path ? 1 : end - path] = '\0';
    }
    if (geteuid() == 0 && stat(directory, &facts) == 0 &&
        fchown(fd, facts.st_uid, facts.st_gid) != 0) {
        log_warn("node", "could not change the owner of \"{path}%s\" to that of its directory: %s",
                 path, strerror(errno));
    }
    free(directory);
}

static enum status write_beside(const char *path, const char *beside, struct slice bytes,
                                struct error *error)
{
    enum status status;
    int fd;

    (void)unlink(beside); /* An interrupted write may have left this file. */
    fd = open(beside, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (fd < 0) {
        return files_error("create", beside, error);
    }
    status = files_write(fd, bytes, beside, error);
    give_to_owner(fd, path);
    if (status == STATUS_OK && fsync(fd) != 0) {
        status = files_error("write", beside, error);
    }
    if (close(fd) != 0 && status == STATUS_OK) {
        status = files_error("write", beside, error);
    }
    return status;
}

enum status files_store(const char *path, struct slice bytes, struct error *error)
{
    char *beside = files_join(path, ".new");
    enum status status = write_beside(path, beside, bytes, error);

    if (status == STATUS_OK && rename(beside, path) != 0) {
        status = files_error("replace", path, error);
    }
    if (status == STATUS_OK) {
        status = files_sync_parent(path, error);
    } else {
        (void)unlink(beside); /* Best effort: the temporary file may not exist. */
    }
    free(beside);
    return status;
}

enum status files_make_directory(const char *path, struct error *error)
{
    enum status status;

    if (mkdir(path, S_IRWXU) != 0) {
        return errno == EEXIST ? STATUS_OK : files_error("create directory", path, error);
    }
    status = files_sync_parent(path, error);
    if (status == STATUS_OK || status == STATUS_PERMISSION) {
        return STATUS_OK;
    }
    (void)rmdir(path); /* Otherwise the next attempt would not sync. The first error counts. */
    return status;
}

static enum status swap(const char *from, const char *to, const char *old, struct error *error)
{
    enum status status = files_remove_directory(old, error);

    if (status != STATUS_OK) {
        return status;
    }
    if (renameat(AT_FDCWD, to, AT_FDCWD, old) != 0 && errno != ENOENT) {
        return files_error("move aside", to, error);
    }
    if (renameat(AT_FDCWD, from, AT_FDCWD, to) != 0) {
        status = files_error("move into place", from, error);
        (void)renameat(AT_FDCWD, old, AT_FDCWD,
                       to); /* As it was; if that fails too, files_repair() does it. */
        return status;
    }
    status = files_sync_parent(to, error);
    return status == STATUS_OK ? files_remove_directory(old, error) : status;
}

enum status files_replace(const char *from, const char *to, struct error *error)
{
    char *old = files_join(to, ".replaced");
    enum status status = swap(from, to, old, error);

    free(old);
    return status;
}

enum status files_repair(const char *to, struct error *error)
{
    char *old = files_join(to, ".replaced");
    enum status status = STATUS_OK;

    if (access(to, F_OK) == 0) {
        status = files_remove_directory(old, error);
    } else if (errno != ENOENT) {
        status = files_error("look for", to, error);
    } else if (access(old, F_OK) != 0) { /* After an error, it may be the only copy. */
        status = errno == ENOENT ? STATUS_OK : files_error("look for", old, error);
    } else if (renameat(AT_FDCWD, old, AT_FDCWD, to) != 0) {
        status = files_error("move back", old, error);
    } else {
        status = files_sync_parent(to, error);
    }
    free(old);
    return status;
}

enum status files_set_time(int fd, uint64_t time_ms, const char *path, struct error *error)
{
    const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT},
                                      {.tv_sec = (time_t)(time_ms / 1000)}};

    return futimens(fd, times) == 0 ? STATUS_OK : files_error("set the time of", path, error);
}
