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
    /* Called with the record bytes copied so far. An error cancels the compaction and is
     * returned. */
    enum status (*on_progress)(void *data, uint64_t bytes, struct error *error);
    /* Output: the file's size before and after compaction. */
    uint64_t before_bytes;
    uint64_t after_bytes;
};

/* Returns STATUS_DISK_FULL if there is no space for the copy, STATUS_CORRUPT if a record is
 * damaged, or an error of store_open(). */
MUST_USE enum status compact_store(const char *directory, struct compaction *compaction,
                                   struct error *error);

/* Remove the copy left by an interrupted compaction, if any. */
MUST_USE enum status compact_clean_up(const char *directory, struct error *error);

#endif
