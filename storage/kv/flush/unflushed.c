/* How much a flush of the active memtable would write.
 *
 * LMDB keeps each page that a flush changes in memory, so their number must be limited. At first,
 * every key is assumed to have a page to itself. That is several times too much for most loads, and
 * would make flushes small. A sample corrects the estimate: a flush changes as many leaves as there
 * are keys whose successor in the memtable belongs on another leaf. */
#include "base/core/check.h"
#include "storage/kv/store_private.h"

/* Records whose keys come in a row share pages. */
#define SUCCESSORS_PER_PAGE 8U

#define SAMPLE_SIZE 256U

/* Without looking at LMDB. The writer only. */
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
    unflushed->is_empty = !store->has_unflushed;
    unflushed->is_flushing = store->layers.frozen != NULL;
    CHECK(pthread_mutex_unlock(&store->mutex) == 0);
    if (sample->keys > 0) {
        const size_t sampled = unflushed->records * sample->n_last / SAMPLE_SIZE;

        unflushed->pages = sampled < unflushed->pages ? sampled : unflushed->pages;
    }
}

/* Identify the leaf on which the key of @node is or would be; 0 after the last record. Gives LMDB's
 * result. */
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

/* Count the sampled keys that are the last of the memtable on their leaf. Gives LMDB's result. */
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

/* Each key since the last sample may have a page to itself. */
static bool is_sample_due(const struct store *store, size_t least_pages)
{
    const struct memtable *table = store->layers.active; /* Only this thread replaces it. */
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
