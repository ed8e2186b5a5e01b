/* Makes a session's items (schema/session_item_key.h) end with it, and follow it to a new user.
 *
 * A session can have any number of items, so the command that ends or transfers it only queues a
 * purge. Maintenance runs that purge before any erasure's next step. An erasure therefore finishes
 * after the items of its sessions are gone, and never sees the former user of a transferred item.
 *
 * Below FEATURE_LEVEL_SESSION_ITEMS, nothing is queued. Apply thread only. */
#ifndef HOLDFAST_STORAGE_SESSION_ITEMS_H
#define HOLDFAST_STORAGE_SESSION_ITEMS_H

#include "storage/state/execution.h"
#include "storage/state/expiry.h"

/* @session is being deleted, or has expired. */
MUST_USE enum status session_items_end(struct execution *execution,
                                       const struct session_row *session);

/* @session has just been given another user, or none. */
MUST_USE enum status session_items_transfer(struct execution *execution,
                                            const struct session_row *session);

/* An import replaces the live session @was with @row, which takes over its items. If there are any,
 * this may lower row->created_at_ms, so that they do not become leftovers (item_session.h). */
MUST_USE enum status session_items_keep(struct execution *execution, const struct session_row *was,
                                        struct session_row *row);

/* Maintenance callback; see noun.h. */
MUST_USE enum status session_items_purge(struct execution *execution, const struct purge *purge,
                                         uint32_t *budget, bool *done);

#endif
