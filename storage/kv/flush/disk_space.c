#include "storage/kv/flush/disk_space.h"

#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/os/files.h"
#include "base/os/log.h"
#include "storage/kv/store_private.h"

uint64_t disk_space_free_bytes(const struct store *store)
{
    struct files_space space;

    /* The node's watcher measures the same disk, and logs a failure. */
    return files_space(store->directory, &space, nullptr) == STATUS_OK ? space.free_bytes
                                                                       : UINT64_MAX;
}

enum status disk_space_reuse_freed_pages(struct store *store, struct error *error)
{
    struct state state;
    MDB_txn *mdb;
    size_t txnid;
    int rv;

    /* Readers accept a transaction after flushed_txnid only while something is frozen. */
    CHECK(store->layers.frozen != nullptr);
    rv = mdb_txn_begin(store->env, nullptr, 0, &mdb);
    if (rv != 0) {
        return store_fail(store, rv, "write to store", error);
    }
    txnid = mdb_txn_id(mdb);
    /* LMDB skips a commit without changed pages, so write one record again. */
    rv = store_load_state(store, mdb, &state, nullptr) == STATUS_OK
             ? store_save_state(store, mdb, &state)
             : MDB_CORRUPTED;
    if (rv != 0) {
        mdb_txn_abort(mdb);
        return store_fail(store, rv, "write to store", error);
    }
    rv = mdb_txn_commit(mdb);
    if (rv != 0) {
        return store_fail(store, rv, "commit to store", error);
    }
    CHECK(pthread_mutex_lock(&store->mutex) == 0);
    store->layers.flushed_txnid = txnid;
    CHECK(pthread_mutex_unlock(&store->mutex) == 0);
    return STATUS_OK;
}

enum status disk_space_trim(struct store *store, struct error *error)
{
    const uint64_t committed_bytes = store_file_bytes(store);
    struct stat file;
    int fd;

    CHECK(mdb_env_get_fd(store->env, &fd) == 0);
    if (fstat(fd, &file) != 0) {
        return files_error("examine the state in", store->directory, error);
    }
    if ((uint64_t)file.st_size <= committed_bytes) {
        return STATUS_OK;
    }
    if (ftruncate(fd, (off_t)committed_bytes) != 0) {
        return files_error("shorten the state in", store->directory, error);
    }
    log_info("store", "freed the disk space of an unfinished flush bytes=%" PRIu64,
             (uint64_t)file.st_size - committed_bytes);
    return STATUS_OK;
}
