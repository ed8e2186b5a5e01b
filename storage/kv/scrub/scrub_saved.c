/* Persists the progress of an unfinished scrub in the "local" tree, because a scrub can take days.
 *
 * The progress includes a hash of the records scrubbed so far. An older release that runs in the
 * meantime modifies records without updating that hash. So the state hash is saved too, and the
 * progress is used only if the file still has that state hash. */
#include <string.h>

#include "base/os/log.h"
#include "storage/kv/record.h"
#include "storage/kv/store_private.h"

#define LOCAL_SCRUB "scrub"

struct saved_scrub {
    uint64_t state_hash[2];
    uint64_t sum[2];
    uint64_t records;
    uint64_t bytes;
    struct slice position;
};

static const struct row_field saved_fields[] = {
    ROW_FIELD(saved_scrub, state_hash[0]), ROW_FIELD(saved_scrub, state_hash[1]),
    ROW_FIELD(saved_scrub, sum[0]),        ROW_FIELD(saved_scrub, sum[1]),
    ROW_FIELD(saved_scrub, records),       ROW_FIELD(saved_scrub, bytes),
    ROW_FIELD(saved_scrub, position),
};
static const struct row_format saved_format = ROW_FORMAT(saved_fields);

int scrub_save(struct store *store, MDB_txn *mdb, const struct state *state)
{
    const struct scrub *scrub = &store->scrub;
    const struct saved_scrub saved = {
        .state_hash = {state->hash[0], state->hash[1]},
        .sum = {scrub->sum[0], scrub->sum[1]},
        .records = scrub->progress.records,
        .bytes = scrub->progress.bytes,
        .position = slice_of(scrub->position, scrub->position_size),
    };
    MDB_val key = val_of(slice_of_string(LOCAL_SCRUB));
    int rv;

    if (scrub->is_running) {
        return store_save_row(store, mdb, LOCAL_SCRUB, &saved_format, &saved);
    }
    rv = mdb_del(mdb, store->local, &key, NULL);
    return rv == MDB_NOTFOUND ? 0 : rv;
}

/* Restore the saved progress. If @record is invalid or stale, the next scrub starts over. */
static void resume(struct scrub *scrub, const struct state *state, struct slice record)
{
    struct saved_scrub saved;
    struct slice payload;

    if (record_open(slice_of_string(LOCAL_SCRUB), record, &payload) != STATUS_OK ||
        row_decode(&saved_format, payload, &saved) != STATUS_OK) {
        return;
    }
    if (memcmp(saved.state_hash, state->hash, sizeof saved.state_hash) != 0 ||
        saved.position.size == 0 || saved.position.size > sizeof scrub->position) {
        return;
    }
    scrub->is_running = true;
    memcpy(scrub->position, saved.position.data, saved.position.size);
    scrub->position_size = saved.position.size;
    memcpy(scrub->sum, saved.sum, sizeof scrub->sum);
    scrub->progress = (struct scrub_progress){.records = saved.records, .bytes = saved.bytes};
}

static enum status load(struct store *store, struct error *error)
{
    MDB_val key = val_of(slice_of_string(LOCAL_SCRUB));
    struct state state;
    enum status status;
    MDB_val value;
    int rv = mdb_get(store->scrub.mdb, store->local, &key, &value);

    if (rv != 0) {
        return rv == MDB_NOTFOUND ? STATUS_OK : store_fail(store, rv, "read from store", error);
    }
    status = store_load_state(store, store->scrub.mdb, &state, error);
    if (status == STATUS_OK) {
        resume(&store->scrub, &state, slice_of_val(value));
    }
    return status;
}

enum status scrub_open(struct store *store, struct error *error)
{
    enum status status;
    int rv = mdb_txn_begin(store->env, NULL, MDB_RDONLY, &store->scrub.mdb);

    if (rv != 0) {
        return store_fail(store, rv, "read from store", error);
    }
    status = load(store, error);
    if (status != STATUS_OK) {
        mdb_txn_abort(store->scrub.mdb);
        return status;
    }
    mdb_txn_reset(store->scrub.mdb);
    return STATUS_OK;
}

/* Save the progress in its own transaction. A flush normally saves it, but a node without writes
 * never flushes. */
static int save_without_flush(struct store *store)
{
    struct state state;
    MDB_txn *mdb;
    int rv = mdb_txn_begin(store->env, NULL, 0, &mdb);

    if (rv != 0) {
        return rv;
    }
    rv = store_load_state(store, mdb, &state, NULL) == STATUS_OK ? scrub_save(store, mdb, &state)
                                                                 : MDB_CORRUPTED;
    if (rv != 0) {
        mdb_txn_abort(mdb);
        return rv;
    }
    return mdb_txn_commit(mdb);
}

void scrub_close(struct store *store)
{
    int rv;

    mdb_txn_abort(store->scrub.mdb);
    rv = store->scrub.is_unsaved && !store->damaged ? save_without_flush(store) : 0;
    if (rv != 0) {
        log_warn("store", "could not save the position of the scrub: %s", mdb_strerror(rv));
    }
}
