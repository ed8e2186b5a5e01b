/* The record kept for each event id until the event's session is removed.
 *
 * By default, a record is keyed by session and id. Appends to different sessions then dirty
 * different B-tree pages. So from FEATURE_LEVEL_ORDERED_EVENT_IDS on, an id that is a version 7
 * UUID is keyed by the UUID first. Such keys sort by time, so recent ids share pages.
 *
 * The only way to list a session's time-ordered records is through its events. So when a trimmed
 * or rewound event is purged, its record is rekeyed by session, where it can still be found. For
 * errors, see store.h. */
#ifndef HOLDFAST_STORAGE_EVENT_ID_H
#define HOLDFAST_STORAGE_EVENT_ID_H

#include "storage/state/execution.h"

struct event_id {
    uint64_t seq;
    /* The seq range of the append that wrote the event, and whether it created the session. */
    uint64_t first_seq;
    uint64_t last_seq;
    bool session_created;
    uint64_t hash[2]; /* Hash of the event's type and data. */
};

/* Read the record of @id, or return STATUS_NOT_FOUND. Here and below, @session is the session's
 * object id. */
MUST_USE enum status event_id_read(struct txn *txn, uint64_t session, struct slice id,
                                   struct event_id *known);

struct key;

/* Build the time-ordered key of @id. Returns false unless @id is a lower-case version 7 UUID. */
bool event_id_ordered_key(uint64_t session, struct slice id, struct key *key);

/* Store the record of @id; the caller checks for duplicates. Overwrites execution->row. */
MUST_USE enum status event_id_add(struct execution *execution, uint64_t session, struct slice id,
                                  const struct event_id *known);

/* Like event_id_add(), for an imported id whose event no longer exists: always keyed by session. */
MUST_USE enum status event_id_add_detached(struct execution *execution, uint64_t session,
                                           struct slice id, const struct event_id *known);

/* Call when deleting the event with @id, which may be empty. If the id's record is keyed by
 * time, rekey it by session, or delete it if @session_is_gone. */
MUST_USE enum status event_id_detach(struct txn *txn, uint64_t session, struct slice id,
                                     bool session_is_gone);

/* Delete up to *@budget id records of a removed session, and subtract their number from
 * *@budget. The session's events must be purged first. */
MUST_USE enum status event_id_purge(struct txn *txn, uint64_t session, uint32_t *budget);

#endif
