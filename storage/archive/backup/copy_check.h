/* Checks an object that copy.c has fetched, before it is created in the destination. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_COPY_CHECK_H
#define HOLDFAST_STORAGE_ARCHIVE_COPY_CHECK_H

#include "storage/archive/backup/full.h"

/* @fd has the object @name of @source. STATUS_CORRUPT: it is damaged. STATUS_NOT_FOUND: its key is
 * not among @keys, so only its header was checked. A manifest is decoded into @manifest, which the
 * caller closes. Otherwise as object_read(). */
MUST_USE enum status copy_check(const struct repository *source, const char *name, int fd,
                                const struct master_keys *keys, struct manifest *manifest,
                                struct error *error);

#endif
