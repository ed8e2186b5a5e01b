/* The parent of a restored cluster's chain: the point in the old cluster's chain that it was
 * restored from. With it, the new cluster's writes can be restored before its first full backup is
 * complete.
 *
 * A restore stores the parent in an unreplicated record of the state, and that node's archiver
 * copies it to the header of the object PARENT. Both use this little-endian encoding:
 *
 *   u32-prefixed new cluster id and old base, u64 old index, u64[2] old hash, u64 time in ms,
 *   u64 index, term and revision
 *
 * Callable from any thread that may block on the repository. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_PARENT_H
#define HOLDFAST_STORAGE_ARCHIVE_PARENT_H

#include "storage/archive/repository/names.h"
#include "storage/kv/store.h"

struct parent {
    char cluster_id[NAMES_CLUSTER_BYTES + 1]; /* The new cluster's id. */
    /* The repository path prefix of the restored chain; "" if not restored from an archive. */
    char old_base[NAMES_BASE_BYTES];
    uint64_t old_index;
    uint64_t old_hash[2];
    uint64_t time_ms;
    /* The index, term and revision at which the new cluster begins, as passed to rebase(). */
    uint64_t index;
    uint64_t term;
    uint64_t revision;
};

void parent_encode(const struct parent *parent, struct buffer *bytes);
bool parent_decode(struct slice bytes, struct parent *parent);

/* Write @parent to the state; rebase() later makes it durable. Fails like txn_begin_write(). */
MUST_USE enum status parent_remember(struct store *store, const struct parent *parent,
                                     struct error *error);
/* Read the parent from the state. Returns STATUS_NOT_FOUND unless cluster @cluster_id was created
 * by restoring or recovering this very state. */
MUST_USE enum status parent_recall(struct store *store, const char *cluster_id,
                                   struct parent *parent, struct error *error);

/* Create or read the object PARENT of the chain @base. The functions fail like
 * repository_create() and object_read(). */
MUST_USE enum status parent_create(struct repository *repository, const char *base,
                                   const struct parent *parent, const char *work_directory,
                                   struct error *error);
MUST_USE enum status parent_read(struct repository *repository, const char *base,
                                 struct parent *parent, struct error *error);

#endif
