/* Limits the disk space that flushes take. LMDB writes every changed record to a new page, so the
 * file can grow by the size of a flush although the state does not grow. */
#ifndef HOLDFAST_STORAGE_DISK_SPACE_H
#define HOLDFAST_STORAGE_DISK_SPACE_H

#include "storage/kv/store.h"

/* The free space of the store's file system; UINT64_MAX if it is unknown. Any thread. */
uint64_t disk_space_free_bytes(const struct store *store);

/* Let the next flush reuse the pages that the last one has freed. LMDB would keep them for one more
 * transaction, so this commits one that changes nothing. Call it on the flushing thread, between
 * store_freeze() and store_flush(). It fails like store_flush(). */
MUST_USE enum status disk_space_reuse_freed_pages(struct store *store, struct error *error);

/* Remove the pages that a failed flush has left at the end of the file. No commit refers to them.
 * Call it before the first flush. */
MUST_USE enum status disk_space_trim(struct store *store, struct error *error);

#endif
