/* What several parts do to files and directories. Any thread that may wait for a disk. */
#ifndef HOLDFAST_BASE_FILES_H
#define HOLDFAST_BASE_FILES_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* "could not ACTION "PATH": why", with the status and the words of errno. */
enum status files_error(const char *action, const char *path, struct error *error);

/* First of all in main(): a standard stream that the caller closed would be the next file that is
 * opened, and messages would go into that. What is there instead fails when it is used. */
void files_hold_standard(void);

/* Write all of @bytes to @fd; "could not write "PATH": why". */
MUST_USE enum status files_write(int fd, struct slice bytes, const char *path, struct error *error);

/* The same for a large file that is written beside more urgent work, at its position @offset. The
 * disk gets at most two slices of FILES_GENTLE_BYTES at a time. The kernel would collect much more,
 * and a log write would then wait behind it. Makes nothing durable. */
#define FILES_GENTLE_BYTES (128u << 10) /* 1 ms on a disk of 125 MB/s. */
MUST_USE enum status files_write_gently(int fd, uint64_t offset, struct slice bytes,
                                        const char *path, struct error *error);

/* sync_file_range(), where the system has it for @fd. False, with errno: the disk has failed to
 * write some part of the file. Linux says so only once: a later fsync() would succeed. */
MUST_USE bool files_sync_range(int fd, uint64_t offset, size_t size, unsigned flags);

/* Append what is there of @size bytes from @offset on; fewer only at the end of the file. */
MUST_USE enum status files_read(int fd, uint64_t offset, size_t size, const char *path,
                                struct buffer *bytes, struct error *error);

/* The same for a large file that is read once, beside more urgent work: the disk gets one small
 * request at a time, and what came from it does not stay in the page cache. This turns off
 * read-ahead for @fd. */
MUST_USE enum status files_read_gently(int fd, uint64_t offset, size_t size, const char *path,
                                       struct buffer *bytes, struct error *error);

/* The file system of @path. Some do not tell their size, among them many behind FUSE: both numbers
 * are UINT64_MAX then, as what is unknown is not full. */
struct files_space {
    uint64_t total_bytes;
    uint64_t free_bytes; /* For this user. */
};
MUST_USE enum status files_space(const char *path, struct files_space *space, struct error *error);

/* Temporary files, such as a snapshot that is being downloaded. Their space returns by itself, so
 * nothing should be deleted to replace it. A zeroed struct means that there are none. */
struct files_temporary {
    uint64_t (*count)(void *data, uint64_t free_bytes); /* How much of them counts as free. */
    void *data;
};
/* @free_bytes plus the part of @temporary that counts as free. Measure @free_bytes first, so that a
 * file that grows meanwhile is counted. */
uint64_t files_free_soon(const struct files_temporary *temporary, uint64_t free_bytes);

/* "@a@b", for free(). */
char *files_join(const char *a, const char *b);

/* @path, from the root on, for free(): one that is relative begins where the process runs.
 * STATUS_NOT_FOUND, STATUS_PERMISSION: that directory is gone, or cannot be read. */
MUST_USE enum status files_absolute(const char *path, char **absolute, struct error *error);

/* Remove the files in a directory (it must have no directories), if it is there. */
MUST_USE enum status files_empty_directory(const char *path, struct error *error);

/* Remove a directory and the files in it (not directories), if it is there. */
MUST_USE enum status files_remove_directory(const char *path, struct error *error);

/* Make durable what was made, renamed or removed beside @path. */
MUST_USE enum status files_sync_parent(const char *path, struct error *error);

/* Create or replace a small file, atomically and durably, by way of "@path.new". Only its owner may
 * read it. If this process runs as root, that is the owner of the directory. */
MUST_USE enum status files_store(const char *path, struct slice bytes, struct error *error);

/* Create a directory for this user alone, durably, unless it exists. A parent that may not be read
 * cannot be synced, which is no error. */
MUST_USE enum status files_make_directory(const char *path, struct error *error);

/* Put @from in the place of @to, durably. What was there is in "@to.replaced" meanwhile, and
 * removed at the end. After a crash, files_repair(@to) has either the one or the other at @to. Both
 * are flat directories, beside each other. */
MUST_USE enum status files_replace(const char *from, const char *to, struct error *error);
MUST_USE enum status files_repair(const char *to, struct error *error);

/* Set the time of the last change, in milliseconds since 1970. @path is for the error. */
MUST_USE enum status files_set_time(int fd, uint64_t time_ms, const char *path,
                                    struct error *error);

#endif
