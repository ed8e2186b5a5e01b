/* The file raft/level-age, which lets --feature-delay continue after a restart (level_age.h).
 *
 * The file exists only while all members support a level that the cluster has not enabled. It names
 * the cluster and the program's version, so a restore, a recovery and an upgrade discard it. Losing
 * the file only prolongs the delay, so failures are logged, and not returned.
 *
 *   u32 level, u64 age in ms, the cluster's id, the version
 *
 * These functions block on disk I/O. Only one thread at a time may use the file. */
#ifndef HOLDFAST_RAFT_LEVEL_FILE_H
#define HOLDFAST_RAFT_LEVEL_FILE_H

#include "base/os/log.h"
#include "raft/model/status.h"

struct level_file {
    /* Set by the owner, and borrowed. */
    const char *directory; /* The log's directory. */
    const char *cluster_id;
    const char *version;
    /* Callers may read this field. It is zero if there is no file. */
    struct supported_level stored;
    /* Private. */
    struct log_reminder failure;
};

/* Read the file into @file->stored. Removes a file that is damaged, or that another cluster or
 * version has written. */
void level_file_load(struct level_file *file);

/* Make the file agree with @status. An age that has only grown is written every 10 s, and when
 * @is_final. After a failure, the next call retries. */
void level_file_save(struct level_file *file, const struct node_status *status, bool is_final);

#endif
