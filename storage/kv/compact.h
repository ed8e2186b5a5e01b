/* Rewrites the file of a store without its free pages.
 *
 * The copy is built in DIRECTORY.compact and replaces the file with one rename, so the store is
 * complete at every moment. The caller must keep other processes from opening the store. */
#ifndef HOLDFAST_STORAGE_COMPACT_H
#define HOLDFAST_STORAGE_COMPACT_H

#include <stdint.h>

#include "base/core/error.h"

struct compaction {
    void *data;
    /* @bytes of records were copied so far. Anything but STATUS_OK cancels with that status. */
    enum status (*on_progress)(void *data, uint64_t bytes, struct error *error);
    /* Results: the size of the file. */
    uint64_t before_bytes;
    uint64_t after_bytes;
};

/* STATUS_DISK_FULL: there is no room for the copy. STATUS_CORRUPT: a record is damaged. Otherwise
 * as store_open(). */
MUST_USE enum status compact_store(const char *directory, struct compaction *compaction,
                                   struct error *error);

/* Remove the copy that a killed compaction has left, if any. */
MUST_USE enum status compact_clean_up(const char *directory, struct error *error);

#endif
