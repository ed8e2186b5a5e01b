#include "storage/kv/flush/gap.h"

#include "storage/kv/store_private.h"

/* Existing records are removed to open a gap (gap.h) only if at least this many new records will
 * go into it. gap_open() also checks for that only once per this many writes. */
#define GAP_RUN 16u

/* Upper bound of LMDB's per-record overhead on a page. */
#define NODE_BYTES 11u

static bool is_worth_it(struct memtable_node *node, struct slice next)
{
    for (unsigned i = 0; i < GAP_RUN && node != NULL; i++) {
        node = memtable_next(node);
    }
    return node != NULL && slice_compare(memtable_key(node), next) < 0;
}

static void keep(struct gap *gap, MDB_val key, MDB_val value)
{
    gap->records[gap->n++] =
        (struct gap_record){.key_size = key.mv_size, .value_size = value.mv_size};
    buffer_append_slice(&gap->bytes, slice_of_val(key));
    buffer_append_slice(&gap->bytes, slice_of_val(value));
}

/* Move the record at @cursor and its successors into @gap, until they would fill a page. Stop at a
 * value of a page or more: it has its own overflow pages and stays in place. */
static int take(struct gap *gap, MDB_cursor *cursor, size_t page_bytes, MDB_val key, MDB_val value)
{
    size_t taken = 0;
    int rv = 0;

    while (rv == 0 && taken < page_bytes && gap->n < GAP_RECORDS && value.mv_size < page_bytes) {
        taken += key.mv_size + value.mv_size + NODE_BYTES;
        keep(gap, key, value);
        rv = mdb_cursor_del(cursor, 0);
        rv = rv != 0 ? rv : mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
    }
    return rv == MDB_NOTFOUND ? 0 : rv;
}

int gap_open(struct gap *gap, MDB_cursor *cursor, struct memtable_node *node)
{
    MDB_val value = {0};
    MDB_val key = {0};
    MDB_stat stat;
    int rv;

    if (gap->n > 0 || ++gap->written < GAP_RUN) {
        return 0;
    }
    gap->written = 0;
    rv = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
    if (rv == MDB_NOTFOUND) {
        return 0; /* End of the tree: no gap is needed, as LMDB fills pages when appending. */
    }
    if (rv != 0 || !is_worth_it(node, slice_of_val(key))) {
        return rv;
    }
    rv = mdb_stat(mdb_cursor_txn(cursor), mdb_cursor_dbi(cursor), &stat);
    return rv != 0 ? rv : take(gap, cursor, stat.ms_psize, key, value);
}

int gap_close(struct gap *gap, MDB_cursor *cursor, struct slice key)
{
    const uint8_t *at = gap->bytes.data;
    int rv = 0;

    if (gap->n == 0 ||
        (key.data != NULL && slice_compare(key, slice_of(at, gap->records[0].key_size)) < 0)) {
        return 0;
    }
    for (unsigned i = 0; i < gap->n && rv == 0; i++) {
        const struct gap_record *record = &gap->records[i];
        MDB_val mdb_key = val_of(slice_of(at, record->key_size));
        MDB_val value = val_of(slice_of(at + record->key_size, record->value_size));

        rv = mdb_cursor_put(cursor, &mdb_key, &value, 0);
        at += record->key_size + record->value_size;
    }
    gap->n = 0;
    buffer_clear(&gap->bytes);
    return rv;
}

void gap_free(struct gap *gap)
{
    buffer_close(&gap->bytes);
}
