/* Finds the incremental backups added to a chain since its catalog was loaded. This takes one short
 * listing and one read, however large the chain is. Callable from any thread that may block. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_CATALOG_TAIL_H
#define HOLDFAST_STORAGE_ARCHIVE_CATALOG_TAIL_H

#include "storage/archive/backup/catalog.h"

struct catalog_tail {
    struct catalog_delta *deltas; /* deltas[0] is the last backup already in the catalog. */
    size_t n;
    struct delta_facts last;
};

/* List the new backups, and read the last one's header. That read happens even if nothing is new,
 * so it also tests read permission. Returns STATUS_MISMATCH if the listing does not continue
 * @catalog, which must then be reloaded; otherwise fails like catalog_load(). After STATUS_OK, the
 * caller must call catalog_tail_append(). */
MUST_USE enum status catalog_tail_load(struct repository *repository, const char *base,
                                       const struct master_keys *keys,
                                       const struct catalog *catalog, struct catalog_tail *tail,
                                       struct error *error);

/* Append the new backups to @catalog, and free @tail's memory. No I/O. */
void catalog_tail_append(struct catalog *catalog, struct catalog_tail *tail);

#endif
