/* Looks up records in a full backup by key, without an index.
 *
 * An image is sorted by key, and its segments consist of fixed-size blocks that can be read and
 * verified separately. Each piece of the image starts with a magic number, and has a checksum that
 * ties it to this image. A binary search of N MiB therefore takes about log2(N) reads of 1 MiB.
 *
 * Not thread-safe. The functions block on the repository. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_FULL_CURSOR_H
#define HOLDFAST_STORAGE_ARCHIVE_FULL_CURSOR_H

#include "storage/archive/backup/full.h"

struct full_cursor;

/* All arguments are borrowed until full_cursor_close(). */
struct full_cursor *full_cursor_open(struct repository *repository, const char *directory,
                                     const struct manifest *manifest,
                                     const struct master_keys *keys);

/* Seek forward to a piece shortly before or at @key, and call @cb for each of its records, which
 * may include keys before @key. The next call continues after that piece. Returns STATUS_END if no
 * records are left, and STATUS_UNSUPPORTED if the search gave up because too many stored values
 * look like pieces. Otherwise fails like object_read(). */
MUST_USE enum status full_cursor_next(struct full_cursor *cursor, struct slice key,
                                      image_record_cb cb, void *data, struct error *error);

void full_cursor_close(struct full_cursor *cursor);

#endif
