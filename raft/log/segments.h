/* Are the files of this node's Raft log what libraft wrote? Asked before libraft opens them.
 *
 * libraft cuts a segment that is still open at its first bad batch, whatever follows, and goes on
 * with the next one, so that damage in the middle would silently become a shorter log: entries that
 * this node acknowledged would be gone. Here, a bad batch is accepted only at the end of the log,
 * and the summary says what it looks like.
 *
 * The layout is that of libraft 0.22 (raft/uv.h): closed segments FIRST-LAST, open ones open-N,
 * each a u64 format (1) and batches (log_batch.h).
 * Any thread. */
#ifndef HOLDFAST_RAFT_SEGMENTS_H
#define HOLDFAST_RAFT_SEGMENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/core/error.h"
#include "base/core/slice.h"
#include "raft/log/log_batch.h"

#define SEGMENTS_NAME_BYTES 64

/* Where the valid batches of the last open segment end, and what follows them. */
struct segments_end {
    enum log_end_kind kind;
    char file[SEGMENTS_NAME_BYTES];
    size_t offset;
};

struct segments_summary {
    uint64_t first_index; /* Of the entries on disk; 0: there are none. */
    uint64_t last_index;  /* Of entries or snapshot, whichever is higher; 0: an empty log. */
    uint64_t last_term;   /* Of the last entry on disk; 0: there are none. */
    uint64_t snapshot_index;
    uint64_t snapshot_term;
    struct segments_end end;
};

/* Check all segments in @directory. @stored is the highest index that the state knows to have been
 * in this log. STATUS_CORRUPT with file and offset; STATUS_MISMATCH: the log ends before @stored;
 * STATUS_UNSUPPORTED: a format of a later libraft; STATUS_IO, STATUS_PERMISSION. */
MUST_USE enum status segments_check(const char *directory, uint64_t stored,
                                    struct segments_summary *summary, struct error *error);

/* The same, but LOG_END_HOLE is accepted too: the log ends before the hole. */
MUST_USE enum status segments_check_to_hole(const char *directory, uint64_t stored,
                                            struct segments_summary *summary, struct error *error);

/* Remove what follows the valid batches, durably, while libraft does not use the directory. It
 * fails or aborts on some bad ends. STATUS_IO, STATUS_PERMISSION. */
MUST_USE enum status segments_cut(const char *directory, const struct segments_end *end,
                                  struct error *error);

/* Remove segments that were prepared (preallocation.h) and never written, after segments_check() and while libraft
 * does not use the directory: it would read them to the end, only to do the same.
 * What cannot be removed is left to it. */
void segments_drop_unused(const char *directory);

/* An entry of the log, borrowed during the call; of @type 1 (commands), 2 (a barrier) or 3 (a
 * configuration). Anything but STATUS_OK ends the reading with that. */
typedef enum status (*segments_entry_cb)(void *data, uint64_t index, uint64_t term, uint8_t type,
                                         struct slice bytes, struct error *error);

/* Check as above, and give all entries behind index @after, in order: each batch when it was found
 * undamaged, so what comes later may still be damaged. Entries that are missing between @after and
 * the first one are for the caller to see. */
MUST_USE enum status segments_read(const char *directory, uint64_t after, segments_entry_cb cb,
                                   void *data, struct segments_summary *summary,
                                   struct error *error);

/* The term that the node was in, by libraft's metadata; 0: none is stored. STATUS_CORRUPT: neither
 * of the two files can be read. */
MUST_USE enum status segments_term(const char *directory, uint64_t *term, struct error *error);

#endif
