/* A small file with one checksummed record, which is overwritten in place. That costs one write
 * and no commit of the file system's journal. A power cut can leave a record of more than one
 * sector broken, so the caller must be able to do without it.
 *
 *   u32 size, the record, u64 XXH3-64 of both
 *
 * The functions wait for the disk. One thread at a time for each file. */
#ifndef HOLDFAST_RAFT_NOTE_FILE_H
#define HOLDFAST_RAFT_NOTE_FILE_H

#include "base/core/buffer.h"
#include "base/core/error.h"

#define NOTE_FILE_BYTES 8192U /* Of a record, at most. */

/* Append the record to @record. STATUS_NOT_FOUND: none was written. STATUS_CORRUPT. STATUS_IO,
 * STATUS_PERMISSION. */
MUST_USE enum status note_file_read(const char *path, struct buffer *record, struct error *error);

/* Durably. STATUS_IO, STATUS_PERMISSION, STATUS_DISK_FULL. */
MUST_USE enum status note_file_write(const char *path, struct slice record, struct error *error);

#endif
