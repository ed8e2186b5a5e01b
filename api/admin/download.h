/* Responses whose body is a large file. Each download has its own reader thread, so that the API
 * thread never waits for the disk. The response starts once the first bytes have been read. */
#ifndef HOLDFAST_API_DOWNLOAD_H
#define HOLDFAST_API_DOWNLOAD_H

#include "api/http/request.h"
#include "storage/archive/backup/contents.h"
#include "storage/snapshot/image_spool.h"

/* Respond with a snapshot or an export. Takes over the caller's reference to @spool. */
void download_spool(struct request *request, struct image_spool *spool);

/* Respond with a full backup. If @names_location, add its permanent URL as Content-Location. */
void download_backup(struct request *request, const struct contents_source *source,
                     bool names_location);

#endif
