/* Keeps a node without an archive key from adding unencrypted backups to encrypted ones. Manifests
 * are never encrypted, and name the key. Callable from any thread that may block on the repository.
 */
#ifndef HOLDFAST_STORAGE_ARCHIVE_ENCRYPTED_H
#define HOLDFAST_STORAGE_ARCHIVE_ENCRYPTED_H

#include "storage/archive/repository/repository.h"

/* Return STATUS_PERMISSION if the newest full backup of any chain below @prefix is encrypted. Also
 * fails like repository_list() and repository_read(). */
MUST_USE enum status encrypted_refuse(struct repository *repository, const char *prefix,
                                      struct error *error);

#endif
