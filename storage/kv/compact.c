#include "storage/kv/compact.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/os/files.h"
#include "storage/kv/bulk.h"
#include "storage/kv/record.h"
#include "storage/kv/store_private.h"

#define COPY_SUFFIX ".compact"
#define DATA_FILE   "/data.mdb"
/* Bytes copied per transaction. Limits memory use: LMDB holds a transaction's dirty pages in
 * RAM. */
#define STEP_BYTES (8U << 20)

static enum status check_room(struct store *store, struct compaction *compaction,
                              struct error *error)
{
    struct store_statistics sizes;
    enum status status = store_statistics(store, &sizes, error);

    if (status != STATUS_OK) {
        return status;
    }
    if (sizes.free_disk_bytes < sizes.used_bytes) {
        return error_set(error, STATUS_DISK_FULL,
                         "could not compact \"%s\": the copy needs up to %" PRIu64
                         " MiB, but only %" PRIu64 " MiB are free; delete more data, enlarge the "
                         "disk, or replace this member with an empty node",
                         store->directory, (sizes.used_bytes >> 20) + 1,
                         sizes.free_disk_bytes >> 20);
    }
    compaction->before_bytes = sizes.file_bytes;
    return STATUS_OK;
}

static enum status keep_step(struct bulk *bulk, const struct compaction *compaction,
                             uint64_t *copied_bytes, struct error *error)
{
    enum status status;

    *copied_bytes += bulk_unkept_bytes(bulk);
    status = bulk_keep(bulk, slice_of_string(""), error);
    return status == STATUS_OK ? compaction->on_progress(compaction->data, *copied_bytes, error)
                               : status;
}

static enum status fill(struct txn *txn, struct bulk *bulk, const struct compaction *compaction,
                        struct error *error)
{
    static const uint8_t lowest_key[] = {LOCAL_MARK + 1};
    uint64_t copied_bytes = 0;
    uint64_t hash[2] = {0, 0};
    struct cursor *cursor;
    struct slice key;
    struct slice payload;
    enum status status = STATUS_OK;
    enum status found = cursor_open(txn, &cursor);

    if (found == STATUS_OK) {
        for (found = cursor_seek(cursor, slice_of(lowest_key, 1), &key, &payload);
             found == STATUS_OK && status == STATUS_OK;
             found = cursor_next(cursor, &key, &payload)) {
            record_hash_add(hash, key, payload);
            status = bulk_put(bulk, key, payload, error);
            if (status == STATUS_INVALID) {
                status = error_set(error, STATUS_CORRUPT,
                                   "the state in \"%s\" is damaged: records are not in key order",
                                   txn->store->directory);
            }
            if (status == STATUS_OK && bulk_unkept_bytes(bulk) >= STEP_BYTES) {
                status = keep_step(bulk, compaction, &copied_bytes, error);
            }
        }
        cursor_close(cursor);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (found == STATUS_END && memcmp(hash, txn_state(txn)->hash, sizeof hash) != 0) {
        return error_set(error, STATUS_CORRUPT,
                         "the state in \"%s\" is damaged: its records do not match its state hash",
                         txn->store->directory);
    }
    return found == STATUS_END ? bulk_finish(bulk, txn_state(txn), error)
                               : error_set(error, found, "could not read the state in \"%s\": %s",
                                           txn->store->directory, status_text(found));
}

static enum status copy_records(struct txn *txn, const char *directory,
                                const struct compaction *compaction, struct error *error)
{
    struct buffer note = BUFFER_EMPTY;
    struct bulk *bulk = NULL;
    enum status status = bulk_open(directory, 0, &bulk, &note, error);

    if (status == STATUS_OK) {
        status = fill(txn, bulk, compaction, error);
    }
    bulk_close(bulk);
    buffer_close(&note);
    return status;
}

/* Copy all records from @source into the "local" tree of @copy. Returns an LMDB error code. */
static int put_local_records(MDB_cursor *source, struct store *copy)
{
    MDB_txn *mdb;
    MDB_val key;
    MDB_val value;
    int rv = mdb_txn_begin(copy->env, NULL, 0, &mdb);

    if (rv != 0) {
        return rv;
    }
    for (MDB_cursor_op move = MDB_FIRST; rv == 0; move = MDB_NEXT) {
        rv = mdb_cursor_get(source, &key, &value, move);
        rv = rv != 0 ? rv : mdb_put(mdb, copy->local, &key, &value, 0);
    }
    if (rv != MDB_NOTFOUND) {
        mdb_txn_abort(mdb);
        return rv;
    }
    return mdb_txn_commit(mdb);
}

/* Copy the node-local records. They must not be lost, because they record how much of the log this
 * node has acknowledged. */
static enum status copy_local_records(struct txn *txn, const char *directory,
                                      struct compaction *compaction, struct error *error)
{
    struct store_statistics sizes = {0};
    struct store *copy;
    MDB_cursor *source;
    enum status status = store_open(&(struct store_options){.directory = directory}, &copy, error);
    int rv;

    if (status != STATUS_OK) {
        return status;
    }
    rv = mdb_cursor_open(txn->mdb, txn->store->local, &source);
    if (rv == 0) {
        rv = put_local_records(source, copy);
        mdb_cursor_close(source);
    }
    status = rv == 0 ? store_statistics(copy, &sizes, error)
                     : store_fail(copy, rv, "write to store", error);
    compaction->after_bytes = sizes.file_bytes;
    store_close(copy);
    return status;
}

static enum status make_copy(struct store *store, const char *directory,
                             struct compaction *compaction, struct error *error)
{
    struct txn *txn = NULL;
    enum status status = check_room(store, compaction, error);

    if (status == STATUS_OK) {
        status = txn_begin_read(store, &txn, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    status = copy_records(txn, directory, compaction, error);
    if (status == STATUS_OK) {
        status = copy_local_records(txn, directory, compaction, error);
    }
    txn_end_read(txn);
    txn_reader_close(txn);
    return status;
}

static enum status replace_file(const char *copy, const char *directory, struct error *error)
{
    char *from = files_join(copy, DATA_FILE);
    char *to = files_join(directory, DATA_FILE);
    enum status status = renameat(AT_FDCWD, from, AT_FDCWD, to) == 0
                             ? files_sync_parent(to, error)
                             : files_error("replace", to, error);

    free(from);
    free(to);
    return status;
}

enum status compact_store(const char *directory, struct compaction *compaction, struct error *error)
{
    struct store *store = NULL;
    char *copy;
    enum status removed;
    enum status status = compact_clean_up(directory, error);

    if (status == STATUS_OK) {
        status = store_open(&(struct store_options){.directory = directory}, &store, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    copy = files_join(directory, COPY_SUFFIX);
    status = make_copy(store, copy, compaction, error);
    store_close(store);
    if (status == STATUS_OK) {
        status = replace_file(copy, directory, error);
    }
    removed = files_remove_directory(copy, status == STATUS_OK ? error : NULL);
    free(copy);
    return status == STATUS_OK ? removed : status;
}

enum status compact_clean_up(const char *directory, struct error *error)
{
    char *copy = files_join(directory, COPY_SUFFIX);
    enum status status = files_remove_directory(copy, error);

    free(copy);
    return status;
}
