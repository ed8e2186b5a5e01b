/* Chains in a node's own directory that it does not write: those of a former cluster, or from
 * before a change of --archive. Nothing deletes them automatically, because they may be the only
 * copy of acknowledged writes. Any thread that may wait for the disk. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_UNUSED_H
#define HOLDFAST_STORAGE_ARCHIVE_UNUSED_H

#include "storage/archive/backup/catalog.h"

struct unused_options {
    const char *directory; /* Absolute. */
    const char *used_base; /* "": the node writes no chain there. */
    const char *key_file;  /* Or NULL. */
    void *data;
    bool (*is_canceled)(void *data);
};

struct unused_chain {
    char base[NAMES_BASE_BYTES]; /* "": there is none. */
    uint64_t last_time_ms;
    bool is_readable; /* Otherwise it is damaged or has another key, and that time is of its files.
                       */
};

/* The chain that ends first, among those that have more than pinned fulls. As repository_list() and
 * master_keys_open(). */
MUST_USE enum status unused_find_oldest(const struct unused_options *options,
                                        struct unused_chain *oldest, struct error *error);

#endif
