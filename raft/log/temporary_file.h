/* Log checkpoints on file systems without unnamed files.
 *
 * libraft writes a log checkpoint into files that have no name yet (O_TMPFILE), and links them to
 * their names when they are complete. Some file systems have no such files, among them NFS and,
 * before Linux 6.10, overlayfs, which a container without a volume writes to. libraft would try
 * again for ever there, and keep the whole log, on the disk and in memory.
 *
 * libraft has no setting for it. So this module defines uv_fs_open() in the program, which the
 * dynamic linker prefers to libuv's: it calls that one, and where that has no unnamed file to give,
 * it makes one with a name that libraft removes at its next start. */
#ifndef HOLDFAST_RAFT_TEMPORARY_FILE_H
#define HOLDFAST_RAFT_TEMPORARY_FILE_H

#include "base/core/error.h"

/* Do once in @directory what libraft does for each log checkpoint. STATUS_INVALID: its file
 * system lacks what that takes; STATUS_DISK_FULL, STATUS_IO. */
MUST_USE enum status temporary_file_probe(const char *directory, struct error *error);

#endif
