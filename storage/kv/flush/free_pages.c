/* After a flush, evicts the pages that it has freed from the kernel's page cache.
 *
 * LMDB lists free pages in its tree 0, which `mdb_stat -f` also reads: the key is a transaction id,
 * and the value is a count followed by that many page numbers, in descending order. */
#include <string.h>

#include "storage/kv/store_private.h"

#define FREE_TREE 0

static size_t number_at(MDB_val list, size_t i)
{
    size_t number;

    memcpy(&number, (const char *)list.mv_data + i * sizeof number, sizeof number);
    return number;
}

/* Drop the pages in @list from the page cache. Returns an LMDB error code. */
static int drop_list(const struct store *store, MDB_val list)
{
    const size_t page_bytes = store->page_bytes;
    const size_t n_words = list.mv_size / sizeof(size_t);
    size_t end = 0; /* Exclusive end of the current run of adjacent pages; 0 between runs. */

    if (n_words == 0 || number_at(list, 0) >= n_words) {
        return MDB_CORRUPTED;
    }
    for (size_t i = 1, n = number_at(list, 0); i <= n; i++) {
        const size_t page = number_at(list, i);

        if (page >= store->read_ahead.size / page_bytes) {
            return MDB_CORRUPTED;
        }
        end = end != 0 ? end : page + 1;
        if (i == n || number_at(list, i + 1) + 1 != page) {
            store_drop_range(store, page * page_bytes, end * page_bytes);
            end = 0;
        }
    }
    return 0;
}

int free_pages_drop(struct store *store, size_t txnid)
{
    /* Borrow the scrub's idle read transaction: scrub steps never overlap with a flush. */
    MDB_txn *mdb = store->scrub.mdb;
    MDB_val key = {.mv_size = sizeof txnid, .mv_data = &txnid};
    MDB_cursor *cursor;
    MDB_val list;
    int rv = mdb_txn_renew(mdb);

    rv = rv != 0 ? rv : mdb_cursor_open(mdb, FREE_TREE, &cursor);
    if (rv == 0) {
        rv = mdb_cursor_get(cursor, &key, &list, MDB_SET);
        rv = rv != 0 ? rv : drop_list(store, list);
        mdb_cursor_close(cursor);
    }
    mdb_txn_reset(mdb);
    return rv == MDB_NOTFOUND ? 0 : rv;
}
