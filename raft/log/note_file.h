/* A small file with one checksummed record, which is overwritten in place. That costs one write and
 * no commit of the file system's journal. A power cut can corrupt a record that spans several
 * sectors, so the caller must tolerate losing it.
 *
 *   u32 size, the record, u64 XXH3-64 of both
 *
 * These functions block on disk I/O. Only one thread at a time may use each file. */
#ifndef HOLDFAST_RAFT_NOTE_FILE_H
#define HOLDFAST_RAFT_NOTE_FILE_H

#include "base/core/buffer.h"
#include "base/core/error.h"

#define NOTE_FILE_BYTES 8192U /* Maximum size of a record. */

/* Append the file's record to @record. Returns STATUS_NOT_FOUND if no record was ever written,
 * STATUS_CORRUPT for a wrong checksum, or STATUS_IO or STATUS_PERMISSION. */
MUST_USE enum status note_file_read(const char *path, struct buffer *record, struct error *error);

/* Write @record and sync it. Fails with STATUS_IO, STATUS_PERMISSION or STATUS_DISK_FULL. */
MUST_USE enum status note_file_write(const char *path, struct slice record, struct error *error);

#endif
