/* From memory to LMDB: freezing, flushing, and the saved facts.
 *
 * 1. store_freeze(): the memtable that commits went into is set aside, with the facts of the last
 *    commit, and a new one takes its place. Reads look into both.
 * 2. store_flush() writes the frozen records in the order of their keys, with the facts, in one
 *    LMDB transaction, and LMDB syncs it.
 * 3. The frozen memtable leaves the layers; the last reader that still looks into it releases it.
 * 4. If the state exceeds memory, the pages that the flush has freed leave the page cache.
 *
 * What can go wrong: LMDB cannot write (full, I/O). Then LMDB's transaction is gone as a whole, the
 * file holds the state of the flush before, and the process must stop. */
#include <malloc.h>
#include <stdlib.h>

#include "base/core/buffer.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/core/mutation.h"
#include "storage/kv/flush/gap.h"
#include "storage/kv/record.h"
#include "storage/kv/row_format.h"
#include "storage/kv/store_private.h"

/* --- The saved facts --- */

static const struct row_field state_fields[] = {
    ROW_FIELD(state, revision),      ROW_FIELD(state, next_object_id), ROW_FIELD(state, time_ms),
    ROW_FIELD(state, applied_index), ROW_FIELD(state, applied_term),   ROW_FIELD(state, hash[0]),
    ROW_FIELD(state, hash[1]),
};
static const struct row_format state_format = ROW_FORMAT(state_fields);

int store_save_row(struct store *store, MDB_txn *mdb, const char *name,
                   const struct row_format *format, const void *row)
{
    struct slice key = slice_of_string(name);
    struct buffer payload = BUFFER_EMPTY;
    MDB_val mdb_key = val_of(key);
    MDB_val value;
    int rv;

    row_encode(format, row, &payload);
    value.mv_size = RECORD_HEADER_BYTES + payload.size;
    rv = mdb_put(mdb, store->local, &mdb_key, &value, MDB_RESERVE);
    if (rv == 0) {
        record_seal(key, buffer_slice(&payload), value.mv_data);
    }
    buffer_close(&payload);
    return rv;
}

int store_save_state(struct store *store, MDB_txn *mdb, const struct state *state)
{
    return store_save_row(store, mdb, LOCAL_STATE, &state_format, state);
}

enum status store_load_state(struct store *store, MDB_txn *mdb, struct state *state,
                             struct error *error)
{
    struct slice key = slice_of_string(LOCAL_STATE);
    MDB_val mdb_key = val_of(key);
    struct slice payload;
    MDB_val value;
    enum status status = store_status(store, mdb_get(mdb, store->local, &mdb_key, &value));

    if (status == STATUS_OK) {
        status = store_open_record(store, key, slice_of_val(value), &payload);
    }
    if (status == STATUS_OK) {
        status = row_decode(&state_format, payload, state);
    }
    if (status == STATUS_NOT_FOUND || status == STATUS_CORRUPT) {
        store_note_damage(store, "the record of the state is missing or damaged");
        status = STATUS_CORRUPT;
    }
    if (status != STATUS_OK) {
        return error_set(error, status, "could not read the state in \"%s\": %s", store->directory,
                         status_text(status));
    }
    return STATUS_OK;
}

/* --- Freezing --- */

void store_freeze(struct store *store)
{
    struct memtable *next = memtable_new();

    CHECK(!store->writer.is_active);
    CHECK(pthread_mutex_lock(&store->mutex) == 0);
    CHECK(store->has_unflushed);
    CHECK(store->layers.frozen == NULL);
    store->sample = (struct page_sample){.keys = 0};
    store->layers.frozen = store->layers.active;
    store->layers.active = next;
    store->frozen_state = store->layers.state;
    store->frozen_bytes = store->active_bytes;
    store->active_bytes = 0;
    store->has_unflushed = false;
    store_check_invariants(store);
    CHECK(pthread_mutex_unlock(&store->mutex) == 0);
}

/* --- Flushing --- */

/* A record that is to be deleted may have come and gone in memory alone. */
static int write_deletion(MDB_cursor *cursor, MDB_val *key)
{
    MDB_val value;
    int rv = mdb_cursor_get(cursor, key, &value, MDB_SET);

    if (rv == 0) {
        rv = mdb_cursor_del(cursor, 0);
    }
    return rv == MDB_NOTFOUND ? 0 : rv;
}

static int write_one(MDB_cursor *cursor, enum memtable_found found, struct slice key,
                     struct slice bytes)
{
    MDB_val mdb_key = val_of(key);
    MDB_val value = val_of(bytes);

    if (found == MEMTABLE_NOTHING) {
        return 0; /* It was taken back. */
    }
    return found == MEMTABLE_DELETED ? write_deletion(cursor, &mdb_key)
                                     : mdb_cursor_put(cursor, &mdb_key, &value, 0);
}

/* Write the record of @node to the tree "state". */
static int write_record(struct store *store, MDB_cursor *records, struct gap *gap,
                        struct memtable_node *node, enum memtable_found found, struct slice bytes)
{
    struct slice key = memtable_key(node);
    int rv = gap_close(gap, records, key);

    if (rv != 0 || found == MEMTABLE_NOTHING) {
        return rv;
    }
    rv = scrub_replaced(store, records, key, bytes);
    rv = rv != 0 ? rv : write_one(records, found, key, bytes);
    return rv == 0 && found == MEMTABLE_RECORD ? gap_open(gap, records, node) : rv;
}

/* Nothing is newer than the last commit when a memtable is frozen. */
static int write_records(struct store *store, struct memtable *table, MDB_cursor *local,
                         MDB_cursor *records)
{
    static const uint8_t first[] = {LOCAL_MARK};
    struct memtable_node *node = memtable_seek(table, slice_of(first, sizeof first));
    struct gap gap = {.n = 0};
    int rv = 0;

    for (; node != NULL && rv == 0; node = memtable_next(node)) {
        struct slice key = memtable_key(node);
        struct slice bytes = slice_of(NULL, 0);
        enum memtable_found found = memtable_look(node, UINT64_MAX, &bytes);

        rv = key.data[0] == LOCAL_MARK ? write_one(local, found, slice_from(key, 1), bytes)
                                       : write_record(store, records, &gap, node, found, bytes);
    }
    rv = rv != 0 ? rv : gap_close(&gap, records, slice_of(NULL, 0));
    gap_free(&gap);
    return rv;
}

static int write_layer(struct store *store, MDB_txn *mdb, struct memtable *table)
{
    MDB_cursor *local = NULL;
    MDB_cursor *records = NULL;
    int rv = mdb_cursor_open(mdb, store->local, &local);

    rv = rv != 0 ? rv : mdb_cursor_open(mdb, store->records, &records);
    rv = rv != 0 ? rv : write_records(store, table, local, records);
    if (records != NULL) {
        mdb_cursor_close(records);
    }
    if (local != NULL) {
        mdb_cursor_close(local);
    }
    rv = rv != 0 ? rv : scrub_save(store, mdb, &store->frozen_state);
    return rv != 0 ? rv : store_save_state(store, mdb, &store->frozen_state);
}

/* The old copies of the pages that transaction @txnid rewrote, and free memory that malloc() keeps,
 * would displace live pages. */
static enum status make_room_in_cache(struct store *store, size_t txnid, struct error *error)
{
    const int rv = free_pages_drop(store, txnid);

#ifdef __GLIBC__
    (void)malloc_trim(0); /* It only says whether there was any. */
#endif
    return rv == 0 ? STATUS_OK : store_fail(store, rv, "read from store", error);
}

enum status store_flush(struct store *store, struct error *error)
{
    struct memtable *table = store->layers.frozen; /* Only this thread makes it NULL. */
    MDB_txn *mdb;
    size_t txnid;
    int rv;

    CHECK(table != NULL);
    /* If the flush fails, the scrub's sum includes records that the file does not have. */
    store->scrub.is_unsaved = false;
    rv = mdb_txn_begin(store->env, NULL, 0, &mdb);
    if (rv != 0) {
        return store_fail(store, rv, "write to store", error);
    }
    txnid = mdb_txn_id(mdb);
    rv = write_layer(store, mdb, table);
    if (rv != 0) {
        mdb_txn_abort(mdb);
        return store_fail(store, rv, "write to store", error);
    }
    rv = mdb_txn_commit(mdb);
    if (rv != 0) {
        return store_fail(store, rv, "commit to store", error);
    }
    store_adjust_read_ahead(store);
    if (MUTATION(memtable_kept)) {
        return STATUS_OK;
    }
    CHECK(pthread_mutex_lock(&store->mutex) == 0);
    store->layers.frozen = NULL;
    store->frozen_bytes = 0;
    store->layers.flushed_txnid = txnid;
    store_check_invariants(store);
    CHECK(pthread_mutex_unlock(&store->mutex) == 0);
    memtable_unref(table);
    return store_exceeds_memory(store) ? make_room_in_cache(store, txnid, error) : STATUS_OK;
}
