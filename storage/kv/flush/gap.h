/* Keeps LMDB's pages full when a flush inserts a run of keys in the middle of the tree.
 *
 * LMDB fills a page completely only if each new record sorts after all others on that page. If an
 * ascending run is inserted before an existing record, that record stays last, and each page is
 * left a third empty. So a flush temporarily removes that record and those that may share its page,
 * writes the run into the gap, and reinserts them. All of this happens in one LMDB transaction. */
#ifndef HOLDFAST_STORAGE_GAP_H
#define HOLDFAST_STORAGE_GAP_H

#include <lmdb.h>

#include "base/core/buffer.h"
#include "storage/kv/memtable.h"

#define GAP_RECORDS 128u /* Maximum number of records removed at a time. */

/* The records that are temporarily removed. A zeroed struct is empty. */
struct gap {
    unsigned n;
    struct gap_record {
        size_t key_size;
        size_t value_size;
    } records[GAP_RECORDS];
    struct buffer bytes; /* The records' keys and values, concatenated. */
    unsigned written;    /* Records written since the last check for a gap. */
};

/* Call after writing @node's record through @cursor. If many of the next memtable records sort
 * before the next LMDB record, move that record and up to a page of its successors into @gap.
 * Returns an LMDB error code. */
int gap_open(struct gap *gap, MDB_cursor *cursor, struct memtable_node *node);

/* Reinsert the removed records unless all sort after @key, the next key to write. If @key.data is
 * NULL, always reinsert. Moves @cursor. Returns an LMDB error code. */
int gap_close(struct gap *gap, MDB_cursor *cursor, struct slice key);

void gap_free(struct gap *gap);

#endif
