/* The kinds of records in the state ("nouns"), and how maintenance handles each: when a record is
 * due, when its namespace is deleted, and when it was queued for purging.
 *
 * noun.c has one table row per kind. maintenance.c and namespace.c call the nouns' functions
 * through that table. Apply thread only. */
#ifndef HOLDFAST_STORAGE_NOUN_H
#define HOLDFAST_STORAGE_NOUN_H

#include "storage/schema/keys.h"
#include "storage/state/execution.h"
#include "storage/state/expiry.h"

/* In each callback, *@budget is the number of records that the maintenance step may still touch;
 * the callback subtracts those that it touched. If the record is already gone, @expire returns
 * STATUS_OK, and @abandon may return STATUS_NOT_FOUND. */
struct noun {
    const char *name;
    enum key_kind key;

    /* @due is the noun's kind in the expiry queue, or 0 if it never expires. @is_counted means
     * that @expire updates the namespace's counters. A deleted namespace has none, so for its
     * records @abandon is then called instead of @expire. */
    enum due_kind due;
    bool is_counted;
    enum status (*expire)(struct execution *execution, uint64_t namespace_id, struct slice name,
                          uint32_t *budget);

    /* If @is_in_namespace, records are keyed by namespace id and name, and are removed when their
     * namespace is deleted. @abandon removes one record and everything that depends on it, without
     * updating the change log or counters. If @abandon is NULL, only the record is deleted. */
    bool is_in_namespace;
    enum status (*abandon)(struct execution *execution, uint64_t namespace_id, struct slice name,
                           uint32_t *budget);

    /* The noun's kind in the purge queue, or 0 if none. @purge sets *@done when nothing is left. */
    enum purge_kind purge_kind;
    enum status (*purge)(struct execution *execution, const struct purge *purge, uint32_t *budget,
                         bool *done);
};

/* Look up the noun for a queue entry. Returns NULL if this version does not know @kind. */
const struct noun *noun_due(enum due_kind kind);
const struct noun *noun_purged(enum purge_kind kind);

/* Return the next noun after @noun that has is_in_namespace set, or NULL after the last one. Pass
 * NULL to get the first. */
const struct noun *noun_in_namespace(const struct noun *noun);

#endif
