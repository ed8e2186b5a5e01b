/* What is remembered of the id of an event, until its session is gone.
 *
 * An id is stored under its session, which costs each append a page of its own. So from
 * FEATURE_LEVEL_ORDERED_EVENT_IDS on, a UUID of version 7 is stored in the order of time instead,
 * beside those of other sessions. Only its event leads to such a record. When a trim or a rewind
 * deletes the event, the record moves to its session. Statuses are those of store.h. */
#ifndef HOLDFAST_STORAGE_EVENT_ID_H
#define HOLDFAST_STORAGE_EVENT_ID_H

#include "storage/state/execution.h"

struct event_id {
    uint64_t seq;
    /* Of its append: */
    uint64_t first_seq;
    uint64_t last_seq;
    bool session_created;
    uint64_t hash[2]; /* Of type and data. */
};

/* @session: its object id, as in all of these. STATUS_NOT_FOUND. */
MUST_USE enum status event_id_read(struct txn *txn, uint64_t session, struct slice id,
                                   struct event_id *known);

struct key;

/* The key of @id in time order. False: it is not a UUID of version 7 in lower case. */
bool event_id_ordered_key(uint64_t session, struct slice id, struct key *key);

/* Store an id that the session does not have. Uses execution->row. */
MUST_USE enum status event_id_add(struct execution *execution, uint64_t session, struct slice id,
                                  const struct event_id *known);

/* The same for an imported id whose event is no longer in the log. */
MUST_USE enum status event_id_add_detached(struct execution *execution, uint64_t session,
                                           struct slice id, const struct event_id *known);

/* The event with @id, which may be empty, is being deleted. */
MUST_USE enum status event_id_detach(struct txn *txn, uint64_t session, struct slice id,
                                     bool session_is_gone);

/* Delete up to *@budget ids of a session that is gone, after its events, and lower the budget. */
MUST_USE enum status event_id_purge(struct txn *txn, uint64_t session, uint32_t *budget);

#endif
