/* The file with a node's authority, which may come, change and be replaced while the node runs. A
 * file that cannot be read changes nothing, and the log says why. */
#ifndef HOLDFAST_BASE_AUTHORITY_FILE_H
#define HOLDFAST_BASE_AUTHORITY_FILE_H

#include "base/net/authority.h"

/* Whoever calls authority_file_look() does so at least this often. */
#define AUTHORITY_LOOK_MS 10000u

struct authority_file;

/* Read it, if it is there. STATUS_INVALID: it is no authority.pem; STATUS_PERMISSION, STATUS_IO. */
MUST_USE enum status authority_file_open(const char *path, struct authority_file **file,
                                         struct error *error);
void authority_file_close(struct authority_file *file); /* Accepts NULL. */

/* Any thread: what it holds, to be released; NULL: there is none. */
struct authority *authority_file_get(struct authority_file *file);
/* Any thread: grows whenever authority_file_get() would give something else. */
unsigned authority_file_version(const struct authority_file *file);

/* One thread, which may wait for a disk: look whether it has changed. */
void authority_file_look(struct authority_file *file);

/* Note in a node's data @directory where its authority is, if that is elsewhere, so that the
 * command line finds it. A failure is only logged. */
void authority_file_note(const char *directory, const char *path);
/* The path of the authority of the node in @directory, for free(). */
char *authority_file_locate(const char *directory);

/* Read it once. STATUS_NOT_FOUND: there is none; and as authority_file_open(). */
MUST_USE enum status authority_file_read(const char *path, struct authority **authority,
                                         struct error *error);
/* Can others read the file? Its group may: Kubernetes mounts Secrets for a group. */
bool authority_file_is_exposed(const char *path);

/* Write the file, for its owner's eyes alone; the owner is that of the directory. What was there is
 * replaced as a whole. */
MUST_USE enum status authority_file_store(const char *path, const struct authority *authority,
                                          struct error *error);

#endif
