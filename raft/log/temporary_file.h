/* Makes log checkpoints work on file systems without O_TMPFILE.
 *
 * libraft writes a log checkpoint to unnamed files (O_TMPFILE), and links them to their names when
 * they are complete. NFS does not support such files, nor does overlayfs before Linux 6.10, which
 * containers without a volume write to. libraft would retry forever there, and keep the whole log
 * on disk and in memory.
 *
 * libraft has no setting for this, so this module defines its own uv_fs_open(), which the dynamic
 * linker prefers to libuv's. It calls libuv's, and if O_TMPFILE fails, creates a named file that
 * libraft removes at its next start. */
#ifndef HOLDFAST_RAFT_TEMPORARY_FILE_H
#define HOLDFAST_RAFT_TEMPORARY_FILE_H

#include "base/core/error.h"

/* Check that @directory supports log checkpoints, by creating and linking a temporary file.
 * Returns STATUS_INVALID if the file system cannot do that, or STATUS_DISK_FULL or STATUS_IO. */
MUST_USE enum status temporary_file_probe(const char *directory, struct error *error);

#endif
