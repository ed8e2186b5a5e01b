/* Reading some records of a full backup by their keys, without an index.
 *
 * An image is sorted by key, its segments consist of blocks of a fixed size that can be read and
 * verified separately, and each of its pieces starts with a magic number and has a checksum that
 * ties it to this image. A binary search therefore finds a key in about log2(MiB) reads of 1 MiB.
 *
 * One thread, which may wait for the repository. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_FULL_CURSOR_H
#define HOLDFAST_STORAGE_ARCHIVE_FULL_CURSOR_H

#include "storage/archive/backup/full.h"

struct full_cursor;

/* All arguments are borrowed until full_cursor_close(). */
struct full_cursor *full_cursor_open(struct repository *repository, const char *directory,
                                     const struct manifest *manifest,
                                     const struct master_keys *keys);

/* Call @cb for each record of the next piece, after skipping most of the pieces that have only keys
 * before @key. STATUS_END: there are no more records. STATUS_UNSUPPORTED: users' values imitate so
 * many pieces that the search gave up. Others as object_read(). */
MUST_USE enum status full_cursor_next(struct full_cursor *cursor, struct slice key,
                                      image_record_cb cb, void *data, struct error *error);

void full_cursor_close(struct full_cursor *cursor);

#endif
