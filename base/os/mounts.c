#include "base/os/mounts.h"

#include <mntent.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#define TABLE_OF_ALL     "/etc/fstab"
#define TABLE_OF_MOUNTED "/proc/self/mounts"

static bool is_at_or_above(const char *directory, const char *path)
{
    size_t size = strlen(directory);

    while (size > 0 && directory[size - 1] == '/') {
        size--;
    }
    return size > 0 && strncmp(directory, path, size) == 0 &&
           (path[size] == '/' || path[size] == '\0');
}

static bool is_mounted(const char *directory)
{
    FILE *mounts = setmntent(TABLE_OF_MOUNTED, "re");
    const struct mntent *entry;
    /* If the mount table is unreadable, assume that @directory is mounted. */
    bool is_there = mounts == NULL;

    while (mounts != NULL && (entry = getmntent(mounts)) != NULL) {
        is_there = is_there || (is_at_or_above(entry->mnt_dir, directory) &&
                                is_at_or_above(directory, entry->mnt_dir));
    }
    if (mounts != NULL) {
        (void)endmntent(mounts); /* Always returns 1. */
    }
    return is_there;
}

enum status mounts_check(const char *path, struct error *error)
{
    FILE *table = setmntent(TABLE_OF_ALL, "re");
    struct mntent storage;
    const struct mntent *entry;
    char line[4096];
    enum status status = STATUS_OK;

    while (status == STATUS_OK && table != NULL &&
           (entry = getmntent_r(table, &storage, line, sizeof line)) != NULL) {
        if (is_at_or_above(entry->mnt_dir, path) && !is_mounted(entry->mnt_dir)) {
            status = error_set(error, STATUS_IO,
                               "the file system for \"%s\" is not mounted, although " TABLE_OF_ALL
                               " lists it: run mount %s",
                               entry->mnt_dir, entry->mnt_dir);
        }
    }
    if (table != NULL) {
        (void)endmntent(table); /* Always returns 1. */
    }
    return status;
}
