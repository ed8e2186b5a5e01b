/* Key lookups in LMDB that also verify a "not found" result.
 *
 * A record's checksum protects only the reads that find it. A flipped bit in a key or a branch page
 * makes a search end in the wrong place, which looks like a missing record. So after a miss, this
 * file checks that the records on both sides of the key are in order and have valid checksums. */
#include "storage/kv/record.h"
#include "storage/kv/store_private.h"

/* The checksum of a neighboring record is verified only up to this size. A larger record may be
 * on overflow pages, which cost many disk reads. */
#define INLINE_BYTES 2000U

enum status lookup_check_neighbor(struct store *store, struct slice key, struct slice bytes)
{
    struct slice payload;

    return key.size + bytes.size <= INLINE_BYTES &&
                   store_open_record(store, key, bytes, &payload) == STATUS_CORRUPT
               ? STATUS_CORRUPT
               : STATUS_OK;
}

/* Verify a neighbor of the missing key @wanted. @side is -1 if it must sort before @wanted, and 1
 * if after. Returns an LMDB error code. */
static int check_side(struct store *store, struct slice wanted, MDB_val key, MDB_val value,
                      int side)
{
    const int order = slice_compare(slice_of_val(key), wanted);

    if (lookup_check_neighbor(store, slice_of_val(key), slice_of_val(value)) != STATUS_OK) {
        return MDB_CORRUPTED;
    }
    if (side < 0 ? order >= 0 : order <= 0) {
        store_note_damage(store, "a search ends between records that are not in key order");
        return MDB_CORRUPTED;
    }
    return 0;
}

/* Find the first record at or after @wanted. If that is not an exact match, the cursor is left on
 * the preceding record, if there is one, and *@has_moved is set. */
static int search(struct store *store, MDB_cursor *cursor, struct slice wanted, MDB_val *key,
                  MDB_val *value, bool *has_moved)
{
    MDB_val before_key;
    MDB_val before_value;
    int found;
    int rv;

    *key = val_of(wanted);
    *has_moved = false;
    found = mdb_cursor_get(cursor, key, value, MDB_SET_RANGE);
    if (found == 0 ? slice_equals(slice_of_val(*key), wanted) : found != MDB_NOTFOUND) {
        return found;
    }
    rv = found == 0 ? check_side(store, wanted, *key, *value, 1) : 0;
    if (rv != 0) {
        return rv;
    }
    *has_moved = true;
    rv = mdb_cursor_get(cursor, &before_key, &before_value, found == 0 ? MDB_PREV : MDB_LAST);
    if (rv == 0) {
        rv = check_side(store, wanted, before_key, before_value, -1);
    } else if (rv == MDB_NOTFOUND) {
        *has_moved = false; /* No predecessor: the cursor stays on the first record. */
        rv = 0;
    }
    return rv != 0 ? rv : found;
}

int lookup_seek(struct store *store, MDB_cursor *cursor, struct slice wanted, MDB_val *key,
                MDB_val *value)
{
    bool has_moved;
    int rv = search(store, cursor, wanted, key, value, &has_moved);

    return rv == 0 && has_moved ? mdb_cursor_get(cursor, key, value, MDB_NEXT) : rv;
}

/* LMDB does not descend the tree for a key on the cursor's leaf. Most searches are close to the
 * last one of their series, so each series has its own cursor, which keeps its place. */
int lookup_cursor(struct txn *txn, MDB_dbi tree, struct slice key, MDB_cursor **cursor)
{
    const size_t series = 7 * (size_t)key.data[0] + 3 * key.size + (key.size > 9 ? key.data[9] : 0);
    const size_t i = tree == txn->store->records ? 1 + series % (LOOKUPS - 1) : 0;
    struct lookups *lookups = &txn->lookups;
    int rv = 0;

    if (lookups->cursors[i] == NULL) {
        rv = mdb_cursor_open(txn->mdb, tree, &lookups->cursors[i]);
    } else if ((lookups->current >> i & 1) == 0) {
        rv = mdb_cursor_renew(txn->mdb, lookups->cursors[i]);
    }
    lookups->current |= (uint64_t)(rv == 0) << i;
    *cursor = lookups->cursors[i];
    return rv;
}

enum status lookup_get(struct txn *txn, MDB_dbi tree, struct slice wanted, struct slice *bytes)
{
    MDB_cursor *cursor;
    MDB_val key;
    MDB_val value;
    bool has_moved;
    int rv = lookup_cursor(txn, tree, wanted, &cursor);

    if (rv == 0) {
        rv = search(txn->store, cursor, wanted, &key, &value, &has_moved);
    }
    if (rv != 0) {
        return store_status(txn->store, rv);
    }
    if (!slice_equals(slice_of_val(key), wanted)) {
        return STATUS_NOT_FOUND;
    }
    *bytes = slice_of_val(value);
    return STATUS_OK;
}

void lookup_close(struct txn *txn)
{
    for (unsigned i = 0; i < LOOKUPS; i++) {
        mdb_cursor_close(txn->lookups.cursors[i]); /* Accepts NULL. */
    }
}
