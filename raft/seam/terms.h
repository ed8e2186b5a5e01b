/* Remembers the terms of committed entries, even after they are truncated from the log (rule 25).
 * Without them, a node could not detect that a member far behind it has a forked history. No I/O.
 *
 * Encoding: the cluster id with a u32 length prefix, then u64 term, first and last for each
 * range. */
#ifndef HOLDFAST_RAFT_TERMS_H
#define HOLDFAST_RAFT_TERMS_H

#include "base/core/buffer.h"

#define TERMS_KEPT 256U

/* The entries from @first to @last are committed and have @term. The term may have more entries. */
struct term_range {
    uint64_t term;
    uint64_t first;
    uint64_t last;
};

/* Zero-initialize before use. */
struct terms {
    unsigned n;
    struct term_range ranges[TERMS_KEPT]; /* Oldest first. */
};

/* Record that the entry at @index is committed and has @term. Discards records of later entries,
 * and clears the table if it contradicts this entry. */
void terms_note(struct terms *terms, uint64_t index, uint64_t term);

/* Both return 0 if the term is unknown. */
uint64_t terms_find(const struct terms *terms, uint64_t index);
uint64_t terms_newest(const struct terms *terms);

void terms_encode(const struct terms *terms, const char *cluster_id, struct buffer *record);

/* Returns false and empties @terms if @record is malformed or belongs to another cluster. */
bool terms_decode(struct slice record, const char *cluster_id, struct terms *terms);

#endif
