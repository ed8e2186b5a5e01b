/* The deltas that were added to a chain since its catalog was loaded. They take one short listing
 * and one read, however large the chain is. Any thread that may wait for the repository. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_CATALOG_TAIL_H
#define HOLDFAST_STORAGE_ARCHIVE_CATALOG_TAIL_H

#include "storage/archive/backup/catalog.h"

struct catalog_tail {
    struct catalog_delta *deltas; /* The first is the last one of the catalog. */
    size_t n;
    struct delta_facts last;
};

/* The last delta is always read, which also tests the right to read. STATUS_MISMATCH: the
 * repository does not continue @catalog, so load all of it. Otherwise as catalog_load(). After
 * STATUS_OK, the caller ends with catalog_tail_append(). */
MUST_USE enum status catalog_tail_load(struct repository *repository, const char *base,
                                       const struct master_keys *keys,
                                       const struct catalog *catalog, struct catalog_tail *tail,
                                       struct error *error);

/* Releases @tail. Pure. */
void catalog_tail_append(struct catalog *catalog, struct catalog_tail *tail);

#endif
