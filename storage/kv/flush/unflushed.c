/* Estimates how much a flush of the active memtable would write.
 *
 * LMDB keeps every page that a flush changes in memory, so their number must be limited. The first
 * estimate assumes one page per key. For most workloads that is several times too high, and would
 * make flushes too small. Sampling corrects it: the number of changed leaves equals the number of
 * keys whose successor in the memtable belongs on another leaf. */
#include "base/core/check.h"
#include "storage/kv/store_private.h"

/* Keys with consecutive numbers (memtable_successors()) are assumed to fit this many to a page. */
#define SUCCESSORS_PER_PAGE 8U

#define SAMPLE_SIZE 256U

/* A pessimistic page estimate that does not read LMDB. Writer thread only. */
static size_t most_pages(const struct memtable *table)
{
    const size_t successors = memtable_successors(table);

    return memtable_keys(table) - successors + successors / SUCCESSORS_PER_PAGE;
}

void store_unflushed(struct store *store, struct store_unflushed *unflushed)
{
    const struct page_sample *sample = &store->sample;

    CHECK(!store->writer.is_active);
    CHECK(pthread_mutex_lock(&store->mutex) == 0);
    unflushed->bytes = memtable_bytes(store->layers.active);
    unflushed->records = memtable_keys(store->layers.active);
    unflushed->pages = most_pages(store->layers.active);
    unflushed->page_bytes = store->page_bytes;
    unflushed->is_empty = !store->has_unflushed;
    unflushed->is_flushing = store->layers.frozen != NULL;
    CHECK(pthread_mutex_unlock(&store->mutex) == 0);
    if (sample->keys > 0) {
        const size_t sampled = unflushed->records * sample->n_last / SAMPLE_SIZE;

        unflushed->pages = sampled < unflushed->pages ? sampled : unflushed->pages;
    }
}

/* Set *@leaf to the page that holds or would hold @node's key; 0 if the key sorts after the last
 * record. Returns an LMDB error code. */
static int find_leaf(const struct store *store, MDB_cursor *cursor, struct memtable_node *node,
                     uintptr_t *leaf)
{
    MDB_val key = val_of(memtable_key(node));
    const int rv = mdb_cursor_get(cursor, &key, NULL, MDB_SET_RANGE);

    *leaf = rv == 0
                ? ((uintptr_t)key.mv_data - (uintptr_t)store->read_ahead.map) / store->page_bytes
                : 0;
    return rv == MDB_NOTFOUND ? 0 : rv;
}

/* Sample memtable keys, and count those whose successor belongs on another leaf or does not exist.
 * Returns an LMDB error code. */
static int count_last_keys(const struct store *store, MDB_cursor *cursor, size_t *n_last)
{
    int rv = 0;

    for (unsigned i = 0; i < SAMPLE_SIZE && rv == 0; i++) {
        struct memtable_node *node = memtable_draw(store->layers.active);
        struct memtable_node *next = memtable_next(node);
        uintptr_t leaves[2] = {0, 1};

        if (next != NULL) {
            rv = find_leaf(store, cursor, node, &leaves[0]);
            rv = rv != 0 ? rv : find_leaf(store, cursor, next, &leaves[1]);
        }
        *n_last += leaves[0] != leaves[1];
    }
    return rv;
}

/* True if a new sample is worth taking: enough keys were added since the last one, and the page
 * estimate would exceed @least_pages if each new key needed its own page. */
static bool is_sample_due(const struct store *store, size_t least_pages)
{
    /* No lock is needed: only this thread replaces the active memtable. */
    const struct memtable *table = store->layers.active;
    const struct page_sample *sample = &store->sample;
    const size_t n_new = memtable_keys(table) - sample->keys;

    return n_new >= STORE_SAMPLE_KEYS && most_pages(table) > least_pages &&
           sample->keys * sample->n_last / SAMPLE_SIZE + n_new > least_pages;
}

enum status store_sample_pages(struct store *store, size_t least_pages, struct error *error)
{
    MDB_txn *mdb = store->writer.mdb;
    MDB_cursor *cursor;
    size_t n_last = 0;
    int rv;

    CHECK(!store->writer.is_active);
    if (!is_sample_due(store, least_pages)) {
        return STATUS_OK;
    }
    rv = mdb_txn_renew(mdb);
    rv = rv != 0 ? rv : mdb_cursor_open(mdb, store->records, &cursor);
    if (rv == 0) {
        rv = count_last_keys(store, cursor, &n_last);
        mdb_cursor_close(cursor);
    }
    mdb_txn_reset(mdb);
    if (rv != 0) {
        return store_fail(store, rv, "read from store", error);
    }
    store->sample =
        (struct page_sample){.keys = memtable_keys(store->layers.active), .n_last = n_last};
    return STATUS_OK;
}
