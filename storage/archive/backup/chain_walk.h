/* Chooses the merged and incremental backups that lead from a log index to the end of a chain.
 * Restores, their read-ahead and state transfers all use it. No I/O.
 *
 * The object that advances furthest is preferred, and none is chosen twice. So a reader that cannot
 * use an object calls chain_walk_next() again, and gets the next object with the same entries. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_CHAIN_WALK_H
#define HOLDFAST_STORAGE_ARCHIVE_CHAIN_WALK_H

#include "storage/archive/backup/catalog.h"

struct chain_walk {
    const struct catalog *catalog; /* @catalog and @base are borrowed. */
    const char *base;
    bool *is_chosen; /* One flag per merged backup, set once that backup was returned. */
    size_t next_delta;
};

struct chain_object {
    char name[NAMES_BYTES];
    bool is_merged;
    uint64_t bytes;
    uint64_t last_index; /* According to the listing; UINT64_MAX if unknown. */
};

/* The caller must release each opened or copied walk with chain_walk_close(). */
struct chain_walk chain_walk_open(const struct catalog *catalog, const char *base);
struct chain_walk chain_walk_copy(const struct chain_walk *walk);
void chain_walk_close(struct chain_walk *walk);

/* Find the next object that may have the entry after @index. False at the chain's end or a gap. */
bool chain_walk_next(struct chain_walk *walk, uint64_t index, struct chain_object *object);

/* True if a read that failed with @status means that only this object is unusable, so that another
 * should be tried. Other failures concern the whole repository. */
bool chain_walk_skips(enum status status);

#endif
