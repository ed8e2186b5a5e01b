#include "storage/kv/flush/last_flush.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <xxhash.h>

#include "base/core/check.h"
#include "base/os/files.h"
#include "base/os/log.h"
#include "storage/kv/flush/paced_writes.h"
#include "storage/kv/store_private.h"

#define FILE_NAME "/last-flush"
#define FILE_MODE 0600

struct header {
    uint64_t seal;
    uint64_t n_writes;
};

struct page_write {
    uint64_t offset;
    uint64_t size;
    uint64_t hash;
};

struct recording {
    int fd; /* Of the state file. LMDB writes its meta pages through another descriptor. */
    uint64_t end_offset; /* Of the last write. */
    struct buffer file;  /* A header, and the writes. */
};

static int state_fd(const struct store *store)
{
    int fd;

    CHECK(mdb_env_get_fd(store->env, &fd) == 0);
    return fd;
}

/* A compaction and a received snapshot create a new file, whose transactions count from 1 again. */
static uint64_t seal_of(const struct store *store, struct slice writes)
{
    MDB_envinfo info;
    struct stat file;

    CHECK(mdb_env_info(store->env, &info) == 0);
    if (fstat(state_fd(store), &file) != 0) {
        return 0; /* The list is then ignored. */
    }
    const uint64_t commit[] = {info.me_last_txnid, info.me_last_pgno, file.st_ino,
                               XXH3_64bits(writes.data, writes.size)};

    return XXH3_64bits(commit, sizeof commit) | 1;
}

/* --- Saving --- */

static void on_write(void *data, int fd, uint64_t offset, struct slice bytes)
{
    struct recording *recording = data;
    const struct page_write write = {offset, bytes.size, XXH3_64bits(bytes.data, bytes.size)};

    if (fd != recording->fd) {
        return;
    }
    /* A commit writes in ascending order. Earlier passes have spilled pages for lack of memory.
     * Those may have been freed since, so the next flush can overwrite them before it commits. */
    if (offset < recording->end_offset) {
        recording->file.size = sizeof(struct header);
    }
    recording->end_offset = offset + bytes.size;
    buffer_append(&recording->file, &write, sizeof write);
}

/* The file is overwritten in place and never shortened, which saves commits of the file system's
 * journal. */
static enum status save(const struct store *store, struct buffer *file, struct error *error)
{
    const struct slice writes = slice_from(buffer_slice(file), sizeof(struct header));
    const struct header header = {seal_of(store, writes), writes.size / sizeof(struct page_write)};
    char *path = files_join(store->directory, FILE_NAME);
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, FILE_MODE);
    enum status status;

    memcpy(file->data, &header, sizeof header);
    status = fd < 0 ? files_error("open", path, error)
                    : files_write_gently(fd, 0, buffer_slice(file), path, error);
    if (status == STATUS_OK && fdatasync(fd) != 0) {
        status = files_error("sync", path, error);
    }
    if (fd >= 0) {
        (void)close(fd); /* fdatasync() has already reported any write error. */
    }
    free(path);
    return status;
}

enum status last_flush_write(struct store *store, uint64_t least_bytes, struct error *error)
{
    struct recording recording = {.fd = state_fd(store), .file = BUFFER_EMPTY};
    struct error warning;
    enum status status;

    buffer_append(&recording.file, &(struct header){}, sizeof(struct header));
    paced_writes_observe(on_write, &recording);
    status = store_flush(store, error);
    paced_writes_observe(nullptr, nullptr);
    if (status == STATUS_OK && store_file_bytes(store) > least_bytes &&
        save(store, &recording.file, &warning) != STATUS_OK) {
        log_warn("store", "%s", warning.text);
    }
    buffer_close(&recording.file);
    return status;
}

/* --- Checking --- */

/* Append the list's writes to @writes, if it belongs to the last commit. */
static enum status load(const struct store *store, struct buffer *writes, struct error *error)
{
    char *path = files_join(store->directory, FILE_NAME);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct buffer bytes = BUFFER_EMPTY;
    struct header header;
    struct stat file;
    enum status status = fd < 0 || fstat(fd, &file) != 0
                             ? files_error("open", path, error)
                             : files_read(fd, 0, (size_t)file.st_size, path, &bytes, error);

    if (status == STATUS_OK && bytes.size >= sizeof header) {
        struct slice listed = slice_from(buffer_slice(&bytes), sizeof header);

        memcpy(&header, bytes.data, sizeof header);
        if (header.n_writes <= listed.size / sizeof(struct page_write)) {
            listed.size = header.n_writes * sizeof(struct page_write);
            if (header.seal != 0 && header.seal == seal_of(store, listed)) {
                buffer_append_slice(writes, listed);
            }
        }
    }
    if (fd >= 0) {
        (void)close(fd); /* Nothing was written. */
    }
    buffer_close(&bytes);
    free(path);
    return status;
}

/* Returns what is wrong with the pages, or NULL. */
static const char *find_damage(const struct store *store, const struct page_write *writes, size_t n)
{
    const int fd = state_fd(store);
    struct buffer bytes = BUFFER_EMPTY;
    const char *damage = nullptr;

    /* After a reboot, this lets the disk read many pages at once. It is only advice. */
    for (size_t i = 0; i < n; i++) {
        (void)posix_fadvise(fd, (off_t)writes[i].offset, (off_t)writes[i].size,
                            POSIX_FADV_WILLNEED);
    }
    for (size_t i = 0; i < n && damage == nullptr; i++) {
        buffer_clear(&bytes);
        if (files_read(fd, writes[i].offset, writes[i].size, store->directory, &bytes, nullptr) !=
            STATUS_OK) {
            damage = "a page of the last flush cannot be read";
        } else if (XXH3_64bits(bytes.data, bytes.size) != writes[i].hash) {
            damage = "a page differs from what the last flush has written";
        }
    }
    buffer_close(&bytes);
    return damage;
}

enum status last_flush_check(struct store *store, struct error *error)
{
    struct buffer writes = BUFFER_EMPTY;
    struct error warning;
    const enum status status = load(store, &writes, &warning);
    const char *damage =
        find_damage(store, (const void *)writes.data, writes.size / sizeof(struct page_write));

    buffer_close(&writes);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        log_warn("store", "%s", warning.text);
    }
    if (damage == nullptr) {
        return STATUS_OK;
    }
    store_note_damage(store, damage);
    return error_set(error, STATUS_CORRUPT, "%s in \"%s\"", damage, store->directory);
}
