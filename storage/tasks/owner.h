/* Who owns a session: an instance that claimed it, for as long as its lease lasts. Nothing is
 * written when the lease ends: whether the owner is alive is looked up. Any thread. */
#ifndef HOLDFAST_STORAGE_TASKS_OWNER_H
#define HOLDFAST_STORAGE_TASKS_OWNER_H

#include "storage/kv/store.h"
#include "storage/schema/rows.h"
#include "storage/schema/tasks/rows.h"

#define OWNER_SEPARATOR '/' /* An owner is AGENT/INSTANCE; no id has this character. */

/* STATUS_NOT_FOUND: the instance is not registered, or its lease has ended. */
MUST_USE enum status owner_find_alive(struct txn *txn, uint64_t namespace_id, struct slice agent_id,
                                      struct slice id, struct instance_row *row);

void owner_remove(struct session_row *row);

/* Take the owner out of @row if its lease has ended, or if it has another registration by now; and
 * the epoch too if it is from before a restore. */
MUST_USE enum status owner_check(struct txn *txn, uint64_t namespace_id, struct session_row *row);

#endif
