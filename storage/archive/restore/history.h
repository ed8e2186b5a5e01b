/* Searches everything that has followed a restored point (later.h): the rest of its own cluster's
 * log, and the logs of its successors. A successor is a cluster that was created later, and has
 * taken over, as after an earlier restore.
 *
 * A repository can also hold unrelated clusters and copies for testing, whose erasures must not be
 * repeated. So the successors are only the clusters that the caller names, those in a node's own
 * repository, and the clusters that these were restored from. Blocks like restore_search(). */
#ifndef HOLDFAST_STORAGE_ARCHIVE_HISTORY_H
#define HOLDFAST_STORAGE_ARCHIVE_HISTORY_H

#include "storage/archive/restore/later.h"
#include "storage/archive/restore/restore.h"

/* Everything is borrowed, and each pointer but on_warning() may be NULL. */
struct history_sources {
    struct restore *archive; /* The source of the restore, unless that is a snapshot. */
    const char *path;        /* As in restore_search(), for @archive. */
    const char *local_url;   /* A node's own repository, for the clusters that @archive lacks. */
    /* Clusters that have served the data. Only those after the restored one count. */
    const char *const *cluster_ids;
    size_t n_cluster_ids;
    /* Add the entries that @later lacks from the Raft logs of its cluster, and update its gaps. */
    enum status (*read_logs)(void *logs, struct later *later, struct error *error);
    void *logs;
    /* A part of the history could not be searched; @warning says which. */
    void (*on_warning)(void *data, const char *warning);
    void *data;
};

/* Fill the new @later. Fails like restore_search() and read_logs(). */
MUST_USE enum status history_search(const struct history_sources *sources, struct later *later,
                                    struct error *error);

#endif
