#include "storage/archive/backup/chain_walk.h"

#include <stdlib.h>

#include "base/core/memory.h"

struct chain_walk chain_walk_open(const struct catalog *catalog, const char *base)
{
    return (struct chain_walk){.catalog = catalog,
                               .base = base,
                               .is_chosen = memory_new_zeroed(catalog->n_merged + 1, sizeof(bool))};
}

struct chain_walk chain_walk_copy(const struct chain_walk *walk)
{
    struct chain_walk copy = chain_walk_open(walk->catalog, walk->base);

    memcpy(copy.is_chosen, walk->is_chosen, walk->catalog->n_merged * sizeof(bool));
    copy.next_delta = walk->next_delta;
    return copy;
}

void chain_walk_close(struct chain_walk *walk)
{
    free(walk->is_chosen);
    walk->is_chosen = NULL;
}

bool chain_walk_next(struct chain_walk *walk, uint64_t index, struct chain_object *object)
{
    const struct catalog *catalog = walk->catalog;
    const size_t merged = catalog_find_merged(catalog, index, walk->is_chosen);
    const size_t delta = catalog_find_delta(catalog, index);

    if (merged < catalog->n_merged) {
        walk->is_chosen[merged] = true;
        *object = (struct chain_object){.is_merged = true,
                                        .bytes = catalog->merged[merged].bytes,
                                        .last_index = catalog->merged[merged].last_index};
        catalog_merged_name(walk->base, &catalog->merged[merged], object->name);
        return true;
    }
    if (delta < walk->next_delta || delta == catalog->n_deltas ||
        catalog->deltas[delta].last_index <= index) {
        return false;
    }
    walk->next_delta = delta + 1;
    *object = (struct chain_object){.bytes = catalog->deltas[delta].bytes,
                                    .last_index = catalog->deltas[delta].last_index};
    names_delta(walk->base, catalog->deltas[delta].first_index, object->name);
    return true;
}

bool chain_walk_skips(enum status status)
{
    return status == STATUS_CORRUPT || status == STATUS_NOT_FOUND || status == STATUS_UNSUPPORTED;
}
