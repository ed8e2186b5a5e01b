/* The counters of namespaces, compared with what a walk over all records finds.
 *
 * Without cmocka, so that simulated nodes can be checked, too. */
#ifndef HOLDFAST_TESTS_WALKED_COUNTERS_H
#define HOLDFAST_TESTS_WALKED_COUNTERS_H

#include "storage/kv/store.h"
#include "storage/schema/rows.h"

/* What the namespace with this id holds. */
struct namespace_counters walk_namespace(struct txn *txn, uint64_t namespace_id);

/* Compare each namespace of the state. False: @difference tells the first one that differs. */
bool counters_are_exact(struct txn *txn, char *difference, size_t size);

#endif
