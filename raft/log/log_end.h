/* Prepares the log's files for libraft at startup: checks them, decides whether the node may have
 * lost acknowledged entries ("doubt"), and truncates a bad end. docs/damage.md lists the cases.
 *
 * Doubt is persisted before the log is truncated, so a crash in between cannot hide the loss. */
#ifndef HOLDFAST_RAFT_LOG_END_H
#define HOLDFAST_RAFT_LOG_END_H

#include <stdint.h>

#include "base/core/error.h"
#include "raft/model/identity.h"

/* How to handle a bad end of the log, other than a torn write. LOG_END_DAMAGED always fails, and
 * LOG_END_HOLE fails unless the policy is LOG_END_DOUBT. */
enum log_end_policy {
    /* Fail on LOG_END_TRUNCATED, otherwise warn. Used if the feature level lacks doubt. */
    LOG_END_REFUSE,
    LOG_END_WARN, /* Warn: a sole voter has no other node to get the entries from. */
    LOG_END_DOUBT,
};

struct log_end_options {
    const char *directory;                     /* The log's directory. */
    struct identity_directory *data_directory; /* Where LOG_END_DOUBT persists the doubt. */
    /* An index that this log is known to have reached on disk, as recorded in the state
     * (storage/machine/machine.h). */
    uint64_t state_stored;
    enum log_end_policy policy;
};

/* Check the log and truncate a bad end. Sets *@reached to the index in the file "reached"
 * (reached.h). Fails like segments_check(), or with STATUS_DISK_FULL. */
MUST_USE enum status log_end_prepare(const struct log_end_options *options, uint64_t *reached,
                                     struct error *error);

#endif
