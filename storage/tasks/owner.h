/* Session ownership. An instance that claims a session owns it while its lease lasts. Lease expiry
 * does not update the session; readers check whether the owner is still alive. Callable from any
 * thread. */
#ifndef HOLDFAST_STORAGE_TASKS_OWNER_H
#define HOLDFAST_STORAGE_TASKS_OWNER_H

#include "storage/kv/store.h"
#include "storage/schema/rows.h"
#include "storage/schema/tasks/rows.h"

#define OWNER_SEPARATOR '/' /* Owners are named AGENT/INSTANCE. Ids cannot contain '/'. */

/* Read a live instance. Returns STATUS_NOT_FOUND if it is not registered or its lease has ended. */
MUST_USE enum status owner_find_alive(struct txn *txn, uint64_t namespace_id, struct slice agent_id,
                                      struct slice id, struct instance_row *row);

void owner_remove(struct session_row *row);

/* Clear the owner in @row if its lease has ended or the instance has registered again. If the
 * session's epoch predates a restore, clear both the owner and the epoch. */
MUST_USE enum status owner_check(struct txn *txn, uint64_t namespace_id, struct session_row *row);

#endif
