/* Finds chains in a node's local archive that the node no longer writes, such as those of a former
 * cluster, or from before a change of --archive. They may be the only copy of acknowledged writes,
 * so only those of removed members are pruned automatically (archiver_removed.c). Callable from any
 * thread that may block on disk I/O. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_UNUSED_H
#define HOLDFAST_STORAGE_ARCHIVE_UNUSED_H

#include "storage/archive/backup/catalog.h"

struct unused_options {
    const char *directory; /* Absolute path of the local archive. */
    const char *used_base; /* Name of the chain that this node writes in @directory, or "". */
    const char *key_file;  /* May be NULL. */
    void *data;
    bool (*is_canceled)(void *data);
};

struct unused_chain {
    char base[NAMES_BASE_BYTES]; /* "" if no unused chain was found. */
    uint64_t last_time_ms;
    /* False if the chain is damaged or has another key; last_time_ms is then a directory mtime. */
    bool is_readable;
};

/* Find the unused chain that ends earliest, ignoring chains with only pinned full backups. Fails
 * like repository_list() and master_keys_open(). */
MUST_USE enum status unused_find_oldest(const struct unused_options *options,
                                        struct unused_chain *oldest, struct error *error);

#endif
