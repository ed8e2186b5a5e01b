/* How a flush fills LMDB's pages.
 *
 * LMDB fills a page to its end before it begins the next one if each new record comes behind all
 * that are on the page. Where many new ones come in order, but in front of a record that is there
 * already, that one stays last, and each page is left a third empty. So a flush takes such a record
 * away, with all that may share its page, writes the new ones into the gap, and puts back what it
 * took. One LMDB transaction sees all of that or nothing. */
#ifndef HOLDFAST_STORAGE_GAP_H
#define HOLDFAST_STORAGE_GAP_H

#include <lmdb.h>

#include "base/core/buffer.h"
#include "storage/kv/memtable.h"

#define GAP_RECORDS 128u /* That are taken away at most. */

/* Zeroed: nothing is taken away. */
struct gap {
    unsigned n;
    struct gap_record {
        size_t key_size;
        size_t value_size;
    } records[GAP_RECORDS];
    struct buffer bytes; /* Their keys and values, one after the other. */
    unsigned written;    /* Since somebody looked for a gap. */
};

/* @cursor has just put the record of @node. Takes away what is behind it if many more of the
 * memtable come first. Gives LMDB's result. */
int gap_open(struct gap *gap, MDB_cursor *cursor, struct memtable_node *node);

/* Put back what was taken away if it does not come behind @key, which is written next; without
 * data, in any case. Moves @cursor. Gives LMDB's result. */
int gap_close(struct gap *gap, MDB_cursor *cursor, struct slice key);

/* Release the memory. */
void gap_free(struct gap *gap);

#endif
