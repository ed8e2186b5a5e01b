/* Executes steps (log entries with the resulting state hash) from another member's journal on this
 * node's apply thread, and compares the state hash after each.
 *
 * Steps are committed entries, so it is always safe to execute them. They are not in this node's
 * Raft log, so they do not advance the state's record of the last index that the log has on disk
 * (`stored` in rule 4 of docs/internals/libraft.md).
 *
 * Used by a single thread, which blocks while the apply thread works. */
#ifndef HOLDFAST_STORAGE_CATCH_UP_H
#define HOLDFAST_STORAGE_CATCH_UP_H

#include "storage/machine/applier.h"

struct catch_up;

/* @applier is borrowed until catch_up_close(). */
struct catch_up *catch_up_open(struct applier *applier);

/* The last index that the state has executed. */
uint64_t catch_up_index(const struct catch_up *catch_up);

/* Check that @steps are intact and follow the index @after without a gap; STATUS_CORRUPT if not.
 * Sets @last_index to the last step's index, or to @after if there are none. No other effects. */
MUST_USE enum status catch_up_check(struct slice steps, uint64_t after, uint64_t *last_index,
                                    struct error *error);

/* Execute @steps. They must have passed catch_up_check() with an @after that the state has
 * already executed. Returns STATUS_MISMATCH if the state hash after a step differs from the other
 * member's, or STATUS_CANCELED if the applier has failed (it reports the reason itself). */
MUST_USE enum status catch_up_execute(struct catch_up *catch_up, struct slice steps,
                                      struct error *error);

/* Make all executed steps durable. Returns STATUS_CANCELED if the applier has failed. */
MUST_USE enum status catch_up_flush(struct catch_up *catch_up, struct error *error);

/* Accepts NULL. */
void catch_up_close(struct catch_up *catch_up);

#endif
