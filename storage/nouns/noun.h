/* The nouns of the state, and what its own upkeep does with each: what happens when a time has
 * come, when a namespace is deleted, and when something was queued for purging.
 *
 * One row per kind of record in noun.c. maintenance.c and namespace.c walk it, and know no noun by
 * name. Only the apply thread. */
#ifndef HOLDFAST_STORAGE_NOUN_H
#define HOLDFAST_STORAGE_NOUN_H

#include "storage/schema/keys.h"
#include "storage/state/execution.h"
#include "storage/state/expiry.h"

/* Each @budget is the number of records that a step may still touch; a function lowers it by those
 * that it touched. STATUS_NOT_FOUND from the first two: it is gone already. */
struct noun {
    const char *name;
    enum key_kind key;

    /* In the queue of what is due; 0: its time never comes. @is_counted: @expire changes the
     * counters of the namespace, and runs only while there is one. */
    enum due_kind due;
    bool is_counted;
    enum status (*expire)(struct execution *execution, uint64_t namespace_id, struct slice name,
                          uint32_t *budget);

    /* Its keys are namespace id and name, and it goes when the namespace is deleted: what removes
     * one with all that hangs on it, notes no change and counts nothing; NULL: its record is all.
     */
    bool is_in_namespace;
    enum status (*abandon)(struct execution *execution, uint64_t namespace_id, struct slice name,
                           uint32_t *budget);

    /* In the queue of what to purge, 0: never. Sets @done when nothing of it is left. */
    enum purge_kind purge_kind;
    enum status (*purge)(struct execution *execution, const struct purge *purge, uint32_t *budget,
                         bool *done);
};

/* NULL: none of this program's. */
const struct noun *noun_due(enum due_kind kind);
const struct noun *noun_purged(enum purge_kind kind);

/* The noun behind @noun (NULL: the first) that lives in namespaces; NULL behind the last. */
const struct noun *noun_in_namespace(const struct noun *noun);

#endif
