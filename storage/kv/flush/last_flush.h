/* Finds page writes that the disk has lost in a power cut, although it had confirmed their sync.
 *
 * A lost write leaves an earlier version of the page, whose records have valid checksums. So a
 * flush saves the hashes of its pages in the file "last-flush", and the next start compares them.
 * The pages are not read back earlier, because the disk's cache would answer.
 *
 *   u64 seal, u64 number of writes, and for each write: u64 offset, u64 size, u64 XXH3-64
 *
 * The numbers have the machine's byte order, like LMDB's file. The seal is a hash of the writes and
 * of the transaction that made them, so an incomplete or outdated list is ignored. */
#ifndef HOLDFAST_STORAGE_LAST_FLUSH_H
#define HOLDFAST_STORAGE_LAST_FLUSH_H

#include "storage/kv/store.h"

/* Call store_flush(), and save the list if the file is then larger than @least_bytes. A list that
 * cannot be saved only causes a warning. */
MUST_USE enum status last_flush_write(struct store *store, uint64_t least_bytes,
                                      struct error *error);

/* Compare the pages with the list, before anything is flushed. If one differs or cannot be read,
 * this calls the store's on_damage(), and returns STATUS_CORRUPT. */
MUST_USE enum status last_flush_check(struct store *store, struct error *error);

#endif
