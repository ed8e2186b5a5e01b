/* Executing what came behind a state, onto its store, while no node runs on it: from a log, or from
 * an archive. It is flushed now and then, by a thread of its own, to stay within budget.h. One
 * thread uses it; others may read the store. */
#ifndef HOLDFAST_STORAGE_REPLAY_H
#define HOLDFAST_STORAGE_REPLAY_H

#include "storage/machine/machine.h"

struct replay;

/* Where the entries come from. */
enum replay_source {
    REPLAY_OWN_LOG, /* The node's own, which has them on disk: machine_set_stored(). */
    REPLAY_ARCHIVE,
    REPLAY_ARCHIVE_GENTLE, /* The same, with flushes that keep the disk's queue short. */
    REPLAY_ARCHIVE_ALONE /* An archive, with the memory that a node would need for other things. */
};

/* @store is borrowed until replay_close(). As machine_open(). */
MUST_USE enum status replay_open(struct store *store, enum replay_source source,
                                 struct replay **replay, struct error *error);

/* Let the file grow instead of filling its holes, so that each flush is one sequential write. That
 * ends when the growth exceeds the larger of 1 GiB and half the file, or when the disk has less
 * than 2 GiB and @spare_bytes free. Later writes reuse the space. As store_hold_pages(). */
MUST_USE enum status replay_append(struct replay *replay, uint64_t spare_bytes,
                                   struct error *error);

/* Execute the entry at @index; NULL: what is up to there is not the state's business. As
 * machine_execute() and store_flush(). */
MUST_USE enum status replay_execute(struct replay *replay, uint64_t index, uint64_t term,
                                    const struct slice *entry, struct error *error);

/* What the state is now: txn_state_hash() and its revision. As machine_commit(). */
MUST_USE enum status replay_look(struct replay *replay, uint64_t hash[2], uint64_t *revision,
                                 struct error *error);

/* Have all of it on disk: else what was executed since the last flush is lost. As store_flush(). */
MUST_USE enum status replay_flush(struct replay *replay, struct error *error);

/* Accepts NULL. Waits for a flush that runs, and flushes nothing. */
void replay_close(struct replay *replay);

#endif
