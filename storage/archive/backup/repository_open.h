/* Opens a repository. The URL selects its kind:
 *
 *   file:///DIR               a directory local to this node
 *   file:///DIR?shared        a directory that all nodes share, for example over NFS
 *   s3://BUCKET/PREFIX?...    S3 (s3/s3.h)
 *   postgres://...            PostgreSQL (postgres/postgres.h)
 *
 * Callable from any thread. */
#ifndef HOLDFAST_STORAGE_REPOSITORY_OPEN_H
#define HOLDFAST_STORAGE_REPOSITORY_OPEN_H

#include "storage/archive/repository/repository.h"

/* Does not contact a server or create a directory yet. Returns STATUS_INVALID if the URL is
 * malformed, or if a setting for the repository is missing or invalid. */
MUST_USE enum status repository_open(const struct repository_options *options,
                                     struct repository **repository, struct error *error);

#endif
