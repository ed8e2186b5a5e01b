/* Making the state of one cluster the beginning of another: after a restore, or when a majority is
 * lost for good. One thread, while nobody else has the store. */
#ifndef HOLDFAST_STORAGE_REBASE_H
#define HOLDFAST_STORAGE_REBASE_H

#include "storage/kv/store.h"

#define REBASE_CLUSTER_BYTES 36 /* A UUID as text. */

/* Where the revisions and event numbers of the new cluster begin.
 *
 * The old cluster may have given out numbers that this state does not know, and so may another one
 * that was made of the same state. No number that a client holds of those may ever fit something
 * else. So the new ones begin at the time, counted in steps of 2^-20 seconds since 1970: no cluster
 * makes so many changes, so that all that began earlier are below. @random moves the beginning by
 * up to 4 s, for clusters that are made at the same moment.
 *
 * If the clock is behind @revision, the last one of the state, the beginning is 2^32 to 2^33 above
 * that. JavaScript keeps whole numbers up to 2^53, which the time reaches in the year 2242. */
uint64_t rebase_revision(uint64_t revision, uint64_t now_ms, uint64_t random);

/* Make it the state of the new cluster @cluster_id at @index of @term, with @revision as
 * rebase_revision() gives it, an empty table of members and no changes to watch from (watchers list
 * again). All at once and durably; what was committed before and not flushed becomes durable with
 * it. @index is above what was executed. STATUS_IO, STATUS_DISK_FULL, STATUS_CORRUPT. */
MUST_USE enum status rebase(struct store *store, const char *cluster_id, uint64_t index,
                            uint64_t term, uint64_t revision, struct error *error);

/* The cluster that it was made the state of; "" if it never was. */
MUST_USE enum status rebase_cluster_id(struct store *store,
                                       char cluster_id[REBASE_CLUSTER_BYTES + 1],
                                       struct error *error);

#endif
