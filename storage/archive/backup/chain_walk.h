/* Chooses the merged and incremental backups that lead from a log index to the end of a chain.
 * Restores, their read-ahead and state transfers all use it. Pure.
 *
 * The object that advances furthest is preferred, and none is chosen twice. So a reader that cannot
 * use an object just asks again, and gets the next one that has the same steps. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_CHAIN_WALK_H
#define HOLDFAST_STORAGE_ARCHIVE_CHAIN_WALK_H

#include "storage/archive/backup/catalog.h"

struct chain_walk {
    const struct catalog *catalog; /* Borrowed, like the next. */
    const char *base;
    bool *is_chosen; /* For each merged backup. */
    size_t next_delta;
};

struct chain_object {
    char name[NAMES_BYTES];
    bool is_merged;
    uint64_t bytes;
    uint64_t last_index; /* According to the listing; UINT64_MAX: unknown. */
};

/* The caller closes both. */
struct chain_walk chain_walk_open(const struct catalog *catalog, const char *base);
struct chain_walk chain_walk_copy(const struct chain_walk *walk);
void chain_walk_close(struct chain_walk *walk);

/* The next object that may have the step after @index. False: the chain ends, or has a gap. */
bool chain_walk_next(struct chain_walk *walk, uint64_t index, struct chain_object *object);

/* Does this result of a read mean that the object is unusable, so that another should be tried?
 * Other failures concern the whole repository. */
bool chain_walk_skips(enum status status);

#endif
