/* Responses whose body is a large file. A thread of the download reads it, so that the API thread
 * never waits for the disk. The request gets its response once the first bytes have been read. */
#ifndef HOLDFAST_API_DOWNLOAD_H
#define HOLDFAST_API_DOWNLOAD_H

#include "api/http/request.h"
#include "storage/archive/backup/contents.h"
#include "storage/snapshot/image_spool.h"

/* Respond with a snapshot or an export. Takes the reference to @spool. */
void download_spool(struct request *request, struct image_spool *spool);

/* Respond with a full backup; with @names_location, also with the path that always leads to it. */
void download_backup(struct request *request, const struct contents_source *source,
                     bool names_location);

#endif
