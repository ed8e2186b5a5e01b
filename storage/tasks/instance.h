/* Instances: the running processes of an agent. Each has a registration, whose epoch is the
 * revision that created it, and a lease, which the leader ends with OPERATION_LEASES_END.
 *
 * Only the apply thread writes. The slices of a row are valid until the transaction ends.
 */
#ifndef HOLDFAST_STORAGE_TASKS_INSTANCE_H
#define HOLDFAST_STORAGE_TASKS_INSTANCE_H

#include "storage/schema/tasks/rows.h"
#include "storage/state/execution.h"
#include "storage/state/expiry.h"

/* Read an instance, even one whose lease has ended. Returns STATUS_NOT_FOUND if there is no row. */
MUST_USE enum status instance_read(struct txn *txn, uint64_t agent, struct slice id,
                                   struct instance_row *row);

/* Restore the ended lease of an instance that polls again before another process took its name. */
MUST_USE enum status instance_revive(struct execution *execution, uint64_t agent,
                                     struct instance_row *row);

/* Maintenance callback that requeues the tasks of an ended registration; see noun.h. */
MUST_USE enum status instance_purge_held(struct execution *execution, const struct purge *purge,
                                         uint32_t *budget, bool *done);

/* Delete the instance @name (AGENT/INSTANCE) one day after its lease ended; see noun.h. */
MUST_USE enum status instance_forget(struct execution *execution, uint64_t namespace_id,
                                     struct slice name, uint32_t *budget);

/* Maintenance calls this instead of instance_forget() if the namespace was deleted. Deletes
 * nothing, because instance_purge_agent() removes the instance. */
MUST_USE enum status instance_abandon(struct execution *execution, uint64_t namespace_id,
                                      struct slice name, uint32_t *budget);

/* Maintenance callback that removes the instances of a deleted agent; see noun.h. */
MUST_USE enum status instance_purge_agent(struct execution *execution, const struct purge *purge,
                                          uint32_t *budget, bool *done);

#endif
