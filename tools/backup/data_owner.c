#include "tools/backup/data_owner.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/files.h"

/* Limit on the recursion. An archive inside a data directory is only six levels deep. */
#define MAX_DEPTH 16

/* The directory's owner may modify the tree during the walk. To avoid chowning a file outside it,
 * names are resolved relative to open directories, and files with several hard links are skipped.
 */
static int give_all(int fd, const struct stat *owner, unsigned depth);

static int give(int parent, const char *name, const struct stat *owner, unsigned depth)
{
    struct stat facts;
    int fd;

    if (fstatat(parent, name, &facts, AT_SYMLINK_NOFOLLOW) != 0) {
        return errno == ENOENT ? 0 : -1;
    }
    if (S_ISDIR(facts.st_mode) && depth == MAX_DEPTH) {
        errno = ENAMETOOLONG;
        return -1;
    }
    if (S_ISDIR(facts.st_mode)) {
        fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        return fd < 0 ? -1 : give_all(fd, owner, depth + 1);
    }
    if (!S_ISREG(facts.st_mode) || facts.st_uid != 0 || facts.st_nlink != 1) {
        return 0;
    }
    return fchownat(parent, name, owner->st_uid, owner->st_gid, AT_SYMLINK_NOFOLLOW);
}

/* Chown the directory @fd and its contents. Always closes @fd. */
static int give_all(int fd, const struct stat *owner, unsigned depth)
{
    DIR *directory = fdopendir(fd);
    const struct dirent *entry;
    struct stat facts;
    int result = 0;
    int number;

    if (directory == NULL) {
        (void)close(fd);
        return -1;
    }
    while (result == 0 && (entry = readdir(directory)) != NULL) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            result = give(fd, entry->d_name, owner, depth);
        }
    }
    if (result == 0 && fstat(fd, &facts) == 0 && facts.st_uid == 0) {
        result = fchown(fd, owner->st_uid, owner->st_gid);
    }
    number = errno;
    (void)closedir(directory); /* The directory was only read. */
    errno = number;
    return result;
}

enum status data_owner_restore(const char *directory, struct error *error)
{
    struct stat owner;
    int fd;

    if (geteuid() != 0) {
        return STATUS_OK;
    }
    fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return STATUS_OK;
    }
    if (fstat(fd, &owner) != 0 || owner.st_uid == 0) {
        (void)close(fd);
        return STATUS_OK;
    }
    return give_all(fd, &owner, 0) == 0
               ? STATUS_OK
               : files_error("give all files to the owner of", directory, error);
}
