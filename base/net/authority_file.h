/* Loads a node's authority.pem, which may be created, changed or replaced while the node runs.
 * If a reload fails, the previous authority stays in use and the reason is logged. */
#ifndef HOLDFAST_BASE_AUTHORITY_FILE_H
#define HOLDFAST_BASE_AUTHORITY_FILE_H

#include "base/net/authority.h"

/* Interval at which the owner should call authority_file_look(). */
#define AUTHORITY_LOOK_MS 10000u

struct authority_file;

/* Load the file at @path; a missing file is not an error. Returns STATUS_INVALID if it is not a
 * valid authority.pem, STATUS_TOO_LARGE if it exceeds 64 KiB, and STATUS_PERMISSION or STATUS_IO if
 * it cannot be read. */
MUST_USE enum status authority_file_open(const char *path, struct authority_file **file,
                                         struct error *error);
void authority_file_close(struct authority_file *file); /* Accepts NULL. */

/* Returns the current authority, or NULL. The caller must release it. Thread-safe. */
struct authority *authority_file_get(struct authority_file *file);
/* A counter that increases whenever the authority is replaced. Thread-safe. */
unsigned authority_file_version(const struct authority_file *file);

/* Reload the file if it has changed. Blocks on disk I/O. Only one thread may call it at a time. */
void authority_file_look(struct authority_file *file);

/* If the authority's @path is not the default, record it in the node's data @directory, so that
 * the command line tool can find the file. A failure is only logged. */
void authority_file_note(const char *directory, const char *path);
/* Returns the authority's path for the node with the data @directory. The caller frees it. */
char *authority_file_locate(const char *directory);

/* Read the file once, without tracking changes. Returns STATUS_NOT_FOUND if it does not exist,
 * and otherwise fails like authority_file_open(). */
MUST_USE enum status authority_file_read(const char *path, struct authority **authority,
                                         struct error *error);
/* True if the file is group-writable, or accessible to other users. Group read access is
 * allowed, because Kubernetes mounts Secrets that way. */
bool authority_file_is_exposed(const char *path);

/* Atomically create or replace the file, with mode 0600. If running as root, the file is given
 * to the owner of its directory. */
MUST_USE enum status authority_file_store(const char *path, const struct authority *authority,
                                          struct error *error);

#endif
