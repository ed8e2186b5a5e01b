/* Manages the spool directory, and accounts for the disk space of its files. */
#include "storage/snapshot/image_spool_private.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "base/os/files.h"

/* How long a deleted file still counts as using space. Some file systems free the space only at
 * their next journal commit. */
#define FREEING_MS       30000u
#define STAT_BLOCK_BYTES 512u

enum status image_spools_prepare_directory(const char *path, const char *prefix,
                                           struct error *error)
{
    const struct dirent *entry;
    DIR *directory;
    int rv = 0;

    if (mkdir(path, 0700) != 0 && errno != EEXIST) {
        return error_set(error, status_from_errno(errno), "could not create directory \"%s\": %s",
                         path, strerror(errno));
    }
    directory = opendir(path);
    while (directory != NULL && rv == 0 && (entry = readdir(directory)) != NULL) {
        if (strncmp(entry->d_name, prefix, strlen(prefix)) == 0) {
            rv = unlinkat(dirfd(directory), entry->d_name, 0);
        }
    }
    if (directory == NULL || rv != 0) {
        rv = errno;
        (void)error_set(error, status_from_errno(rv), "could not empty \"%s\": %s", path,
                        strerror(rv)); /* The status is returned below. */
    }
    if (directory != NULL) {
        (void)closedir(directory); /* The directory was only read. */
    }
    return rv == 0 ? STATUS_OK : status_from_errno(rv);
}

uint64_t image_spools_free_bytes(const struct image_spools *spools)
{
    struct files_space space;

    if (files_space(spools->directory, &space, NULL) != STATUS_OK) {
        /* Report unlimited space. A later write to the directory will report the error. */
        return UINT64_MAX;
    }
    return space.free_bytes;
}

uint64_t image_spools_spare_bytes(const struct image_spools *spools)
{
    uint64_t bytes = image_spools_free_bytes(spools);

    return bytes > spools->options.reserve_bytes ? bytes - spools->options.reserve_bytes : 0;
}

/* Sum the disk usage of the spool files. An unreadable directory counts as empty, so that callers
 * rely on the actual free space. */
static uint64_t listed_bytes(const struct image_spools *spools)
{
    DIR *directory = opendir(spools->directory);
    const struct dirent *entry;
    uint64_t bytes = 0;

    if (directory == NULL) {
        return 0;
    }
    while ((entry = readdir(directory)) != NULL) {
        struct stat facts;

        if (strncmp(entry->d_name, spools->prefix, strlen(spools->prefix)) == 0 &&
            fstatat(dirfd(directory), entry->d_name, &facts, 0) == 0) {
            bytes += (uint64_t)facts.st_blocks * STAT_BLOCK_BYTES;
        }
    }
    (void)closedir(directory); /* The directory was only read. */
    return bytes;
}

/* Return the disk space of the spool files, including recently removed ones. The directory is
 * scanned before the list of removals, so that a file removed in between is not missed. */
uint64_t image_spools_disk_bytes(struct image_spools *spools)
{
    uint64_t bytes = listed_bytes(spools);

    image_spools_lock(spools);
    for (unsigned i = 0; i < LIMIT_SPOOL_FILES; i++) {
        bytes += clock_ms() < spools->removals[i].until_ms ? spools->removals[i].bytes : 0;
    }
    image_spools_unlock(spools);
    return bytes;
}

void image_spool_release_file(struct image_spool *spool)
{
    struct image_spools *spools = spool->spools;
    struct stat facts;

    if (stat(spool->path, &facts) == 0) {
        image_spools_lock(spools);
        spools->removals[spools->n_removals++ % LIMIT_SPOOL_FILES] =
            (struct image_removal){.bytes = (uint64_t)facts.st_blocks * STAT_BLOCK_BYTES,
                                   .until_ms = clock_ms() + FREEING_MS};
        image_spools_unlock(spools);
    }
    (void)unlink(spool->path); /* If this fails, the next start removes the file. */
    image_file_close(spool->file);
    if (spool->download_fd >= 0) {
        (void)close(spool->download_fd); /* The file was only read. */
    }
    free(spool->path);
    free(spool);
}
