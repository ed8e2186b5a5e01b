/* The Raft logs in the data directory of a node that a restore replaces: its own, and those that
 * earlier replacements have moved aside. They can be ahead of every archive. No file is changed.
 * Functions wait for the disk. */
#ifndef HOLDFAST_RAFT_OFFLINE_LOGS_H
#define HOLDFAST_RAFT_OFFLINE_LOGS_H

#include "storage/archive/restore/later.h"

/* Initialize by zeroing, and release with offline_logs_close(). */
struct offline_logs {
    char **paths;
    char **cluster_ids; /* The cluster of each log. */
    size_t n;
};

/* Find the logs in the data directory @path. A log without a readable identity is left out. Fails
 * with STATUS_IO or STATUS_PERMISSION. */
MUST_USE enum status offline_logs_find(struct offline_logs *logs, const char *path,
                                       struct error *error);

/* Add the entries that @later lacks from the logs of its cluster. If there is no such log, or one
 * is damaged, the entries after the last one read become a gap. Fails like later_add(). */
MUST_USE enum status offline_logs_search(const struct offline_logs *logs, struct later *later,
                                         struct error *error);

void offline_logs_close(struct offline_logs *logs);

#endif
