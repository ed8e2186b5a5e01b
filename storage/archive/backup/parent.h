/* The parent of a restored cluster's chain: the point of the old cluster's chain at which it
 * begins. With it, the new cluster's writes can be restored before its first full backup is
 * complete.
 *
 * A restore keeps the parent in a local record of the state, and the first node's archiver copies
 * it to the object PARENT. The record's payload and the object's facts are, in little-endian:
 *
 *   u32-prefixed new cluster id and old base, u64 old index, u64[2] old hash, u64 time in ms,
 *   u64 index, term and revision
 *
 * Any thread that may wait for the repository. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_PARENT_H
#define HOLDFAST_STORAGE_ARCHIVE_PARENT_H

#include "storage/archive/repository/names.h"
#include "storage/kv/store.h"

struct parent {
    char cluster_id[NAMES_CLUSTER_BYTES + 1]; /* Of the new cluster. */
    char old_base[NAMES_BASE_BYTES];          /* "": it was not restored from an archive. */
    uint64_t old_index;
    uint64_t old_hash[2];
    uint64_t time_ms;
    /* The arguments of rebase(). */
    uint64_t index;
    uint64_t term;
    uint64_t revision;
};

void parent_encode(const struct parent *parent, struct buffer *bytes);
bool parent_decode(struct slice bytes, struct parent *parent);

/* Commit the record; the flush of rebase() makes it durable. As txn_begin_write(). */
MUST_USE enum status parent_remember(struct store *store, const struct parent *parent,
                                     struct error *error);
/* STATUS_NOT_FOUND: this state was not restored as the first one of @cluster_id. */
MUST_USE enum status parent_recall(struct store *store, const char *cluster_id,
                                   struct parent *parent, struct error *error);

/* The object of the chain @base. As repository_create() and object_read(). */
MUST_USE enum status parent_create(struct repository *repository, const char *base,
                                   const struct parent *parent, const char *work_directory,
                                   struct error *error);
MUST_USE enum status parent_read(struct repository *repository, const char *base,
                                 struct parent *parent, struct error *error);

#endif
