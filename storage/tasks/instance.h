/* Instances: the running processes of an agent. Each has a registration, whose epoch is the
 * revision that made it, and a lease, which the leader watches (its end is OPERATION_LEASES_END).
 *
 * Only the apply thread. Slices of a row that was read borrow until the end of the transaction. */
#ifndef HOLDFAST_STORAGE_TASKS_INSTANCE_H
#define HOLDFAST_STORAGE_TASKS_INSTANCE_H

#include "storage/schema/tasks/rows.h"
#include "storage/state/execution.h"
#include "storage/state/expiry.h"

/* STATUS_NOT_FOUND. */
MUST_USE enum status instance_read(struct txn *txn, uint64_t agent, struct slice id,
                                   struct instance_row *row);

/* The lease of an instance that polls has ended, but nobody took its name: it goes on. */
MUST_USE enum status instance_revive(struct execution *execution, uint64_t agent,
                                     struct instance_row *row);

/* What a registration held returns to the queues, in steps; see noun.h. */
MUST_USE enum status instance_purge_held(struct execution *execution, const struct purge *purge,
                                         uint32_t *budget, bool *done);

/* An instance is forgotten a day after its lease ended; see noun.h. @name: AGENT/INSTANCE. */
MUST_USE enum status instance_forget(struct execution *execution, uint64_t namespace_id,
                                     struct slice name, uint32_t *budget);

/* The same in a namespace that is deleted. */
MUST_USE enum status instance_abandon(struct execution *execution, uint64_t namespace_id,
                                      struct slice name, uint32_t *budget);

/* The instances of an agent that is gone; see noun.h. */
MUST_USE enum status instance_purge_agent(struct execution *execution, const struct purge *purge,
                                          uint32_t *budget, bool *done);

#endif
