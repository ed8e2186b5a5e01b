/* The terms of committed entries, also of those that have left the log (rule 25). Without them, a
 * node could not tell that a member which is far behind has another history. Pure.
 *
 * Stored as the cluster's id with a u32 length, and then u64 term, first and last of each range. */
#ifndef HOLDFAST_RAFT_TERMS_H
#define HOLDFAST_RAFT_TERMS_H

#include "base/core/buffer.h"

#define TERMS_KEPT 256U

/* The entries from @first to @last are committed, and have this term. It may have more. */
struct term_range {
    uint64_t term;
    uint64_t first;
    uint64_t last;
};

/* Zeroed at first. */
struct terms {
    unsigned n;
    struct term_range ranges[TERMS_KEPT]; /* The oldest first. */
};

/* The entry at @index is committed, and has @term. Later entries are forgotten, and so is
 * everything if the table contradicts this entry. */
void terms_note(struct terms *terms, uint64_t index, uint64_t term);

/* Both return 0 if the term is unknown. */
uint64_t terms_find(const struct terms *terms, uint64_t index);
uint64_t terms_newest(const struct terms *terms);

void terms_encode(const struct terms *terms, const char *cluster_id, struct buffer *record);

/* False, with an empty table, if @record is malformed or belongs to another cluster. */
bool terms_decode(struct slice record, const char *cluster_id, struct terms *terms);

#endif
