/* Full backups for downloads: streamed from the repositories of this node, or relayed from the node
 * whose local archive has them. Nothing is copied to the disk. Any thread, but for opening and
 * closing. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_CONTENTS_H
#define HOLDFAST_STORAGE_ARCHIVE_CONTENTS_H

#include "base/core/limits.h"
#include "storage/archive/repository/master_keys.h"
#include "storage/archive/repository/names.h"
#include "storage/snapshot/image_receiver.h"

/* The value of the field Via in requests of one node to another. */
#define CONTENTS_VIA "1.1 holdfast"
/* Of a backup's id in the API, with NUL. */
#define CONTENTS_ID_BYTES (LIMIT_NAME_BYTES + NAMES_BYTES + 16)

struct authority_file;
struct contents;

struct contents_options {
    struct store *store;
    const struct master_keys *keys; /* NULL: what is encrypted cannot be read. */
    struct authority_file *authority; /* Other nodes have to prove that they have it, too; what it
                                         holds may be nothing. NULL: there is none. */
    uint64_t bytes_per_second;      /* For all downloads together. */
    void *data;
    /* The URL of a repository of this node, borrowed until closing; NULL: there is none of that
     * number. */
    const char *(*find_url)(void *data, size_t number);
};

struct contents *contents_open(const struct contents_options *options);
/* Waits until every contents_retain() has its contents_release(). Accepts NULL. */
void contents_close(struct contents *contents);

void contents_retain(struct contents *contents);
void contents_release(struct contents *contents);

/* Where a full backup is. */
struct contents_source {
    char id[CONTENTS_ID_BYTES];
    char api_address[LIMIT_ADDRESS_BYTES + 1]; /* HOST:PORT of another node. If it is empty: */
    size_t repository;
    char directory[NAMES_BYTES];
    bool is_for_relay; /* Another node asks, and has counted the download there. */
};

/* Send the part of the backup that @receiver chooses. Waits for disks and networks, and before that
 * for its turn among LIMIT_BACKUP_READERS. STATUS_CORRUPT: the backup is damaged. STATUS_NOT_FOUND:
 * it or its key is missing. Others as object_read() and exchange_run(). */
MUST_USE enum status contents_send(struct contents *contents, const struct contents_source *source,
                                   const struct image_receiver *receiver, struct error *error);

#endif
