/* Executes steps from the journal of another member on this node's state, through the apply
 * thread, and compares the state hash after each.
 *
 * Steps are committed entries, so they can be executed at any time, like those of the log. They are
 * not in this node's log: the state does not record them as stored
 * (rule 4 of docs/internals/libraft.md).
 *
 * One thread uses it, and that thread waits for the apply thread. */
#ifndef HOLDFAST_STORAGE_CATCH_UP_H
#define HOLDFAST_STORAGE_CATCH_UP_H

#include "storage/machine/applier.h"

struct catch_up;

/* @applier is borrowed until catch_up_close(). */
struct catch_up *catch_up_open(struct applier *applier);

/* The last index that the state has executed. */
uint64_t catch_up_index(const struct catch_up *catch_up);

/* Are @steps whole, and do they follow @after without a gap? Then @last_index is that of the last
 * one, or @after if there is none. STATUS_CORRUPT. Pure. */
MUST_USE enum status catch_up_check(struct slice steps, uint64_t after, uint64_t *last_index,
                                    struct error *error);

/* Execute @steps, which passed catch_up_check() with an index that the state has executed.
 * STATUS_MISMATCH: after one of them, the state differs from that of the member. STATUS_CANCELED:
 * the applier has failed, and has reported why. */
MUST_USE enum status catch_up_execute(struct catch_up *catch_up, struct slice steps,
                                      struct error *error);

/* Make what was executed durable. STATUS_CANCELED, as above. */
MUST_USE enum status catch_up_flush(struct catch_up *catch_up, struct error *error);

/* Accepts NULL. */
void catch_up_close(struct catch_up *catch_up);

#endif
