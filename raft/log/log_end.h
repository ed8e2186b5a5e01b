/* Prepares the files of the log for libraft at startup: checks them, decides whether the node may
 * have lost acknowledged entries, and cuts off a bad end. The table is in docs/damage.md.
 *
 * The doubt is stored before the log is shortened, so a crash in between forgets nothing. */
#ifndef HOLDFAST_RAFT_LOG_END_H
#define HOLDFAST_RAFT_LOG_END_H

#include <stdint.h>

#include "base/core/error.h"
#include "raft/model/identity.h"

/* What a node does about an end that a crash does not explain. */
enum log_end_policy {
    LOG_END_REFUSE, /* The feature level knows no doubt: only a bad last batch is accepted. */
    LOG_END_WARN,   /* The only voter: nobody else could have the entries. */
    LOG_END_DOUBT,
};

struct log_end_options {
    const char *directory;                     /* Of the log. */
    struct identity_directory *data_directory; /* For LOG_END_DOUBT. */
    uint64_t state_stored;                     /* storage/machine/machine.h */
    enum log_end_policy policy;
};

/* Gives the index in the file "reached". Fails as segments_check(), and with STATUS_DISK_FULL. */
MUST_USE enum status log_end_prepare(const struct log_end_options *options, uint64_t *reached,
                                     struct error *error);

#endif
