/* Checks an object that copy.c has fetched, before it is created in the destination. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_COPY_CHECK_H
#define HOLDFAST_STORAGE_ARCHIVE_COPY_CHECK_H

#include "storage/archive/backup/full.h"

/* Verify the object @name from @source, whose contents are in @fd. Returns STATUS_CORRUPT if it is
 * damaged, and STATUS_NOT_FOUND if its key is not in @keys, so that only its header was checked.
 * Otherwise fails like object_read(). A manifest is decoded into @manifest, which the caller must
 * close. */
MUST_USE enum status copy_check(const struct repository *source, const char *name, int fd,
                                const struct master_keys *keys, struct manifest *manifest,
                                struct error *error);

#endif
