/* Opens a repository. Its kind is chosen by a URL:
 *
 *   file:///DIR               a directory of this node
 *   file:///DIR?shared        a directory that all nodes have, by NFS say
 *   s3://BUCKET/PREFIX?...    S3 (s3/s3.h)
 *   postgres://...            PostgreSQL (postgres/postgres.h)
 *
 * Any thread. */
#ifndef HOLDFAST_STORAGE_REPOSITORY_OPEN_H
#define HOLDFAST_STORAGE_REPOSITORY_OPEN_H

#include "storage/archive/repository/repository.h"

/* Nothing is asked of a server yet, and no directory made. STATUS_INVALID: the URL is not one, or
 * a setting in it or for it is missing or wrong. */
MUST_USE enum status repository_open(const struct repository_options *options,
                                     struct repository **repository, struct error *error);

#endif
