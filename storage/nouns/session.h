/* Sessions in the state: their records, indexes, counters and expiry, kept in step.
 *
 * Records of a session:
 *   session row         by namespace and id; without the state, as every append rewrites it
 *   state               by object id; only if it is more than "{}"
 *   index entries       by attribute and by creation or update (session_index.h)
 *   tombstone           by namespace and id, instead of the row of a deleted one (tombstone.h)
 *   events, event ids   by object id (event.h)
 *   items               by keys that contain its id (ownership/session_items.h)
 *
 * An object id is never used twice, so what hangs off a session that is gone can be purged later
 * without disturbing a new one of the same name. Only the apply thread; view_session() any. */
#ifndef HOLDFAST_STORAGE_SESSION_H
#define HOLDFAST_STORAGE_SESSION_H

#include "storage/nouns/tombstone.h"
#include "storage/state/execution.h"

enum session_presence {
    SESSION_ABSENT,
    SESSION_EXPIRED, /* Absent for clients; its records are still here. */
    SESSION_DELETED, /* Absent, and its id may not be used for a day. */
    SESSION_PRESENT
};

/* A session while one operation works on it. */
struct session_object {
    enum session_presence presence;
    struct session_row was; /* As stored; borrows from execution->scratch. Zeroed if absent. */
    struct session_row row; /* As it shall be. */
    struct session_deletion deletion; /* With SESSION_DELETED; valid until the next write. */
};

/* Read the session @id of the command's namespace. Uses execution->scratch until the operation
 * ends. */
MUST_USE enum status session_load(struct execution *execution, struct slice id,
                                  struct session_object *object);

/* Make object->row that of a new session with @fields; writes nothing. */
void session_make(struct execution *execution, struct slice id, const struct session_fields *fields,
                  struct session_object *object);

/* Returns false, with OUTCOME_OWNER_DIFFERS in @result, if @fields name one user and the session
 * exists and has another. */
bool session_admits_user(const struct execution *execution, const struct session_object *object,
                         const struct session_fields *fields, struct operation_result *result);

/* The document changes: new revision, and time and order of update. */
void session_changed_document(struct execution *execution, struct session_row *row);
/* The log changes: time and order of update. */
void session_changed_log(struct execution *execution, struct session_row *row);
/* A write renews the time-to-live of a sliding session, unless the last renewal still covers it. */
void session_slide(struct execution *execution, struct session_row *row);

/* The merge of the stored state (or, for a session to be made, of object->row.state) and @patch, as
 * text. Sets the refusal in @result, with @field, if it is not possible. */
MUST_USE enum status session_merge_state(struct execution *execution,
                                         const struct session_object *object, struct slice patch,
                                         const char *field, struct buffer *merged,
                                         struct operation_result *result);

/* Write object->row, and object->row.state if @writes_state, with all that hangs on it. Gives a
 * session to be made its object id first, and retires an expired one of its name. Leaves the
 * encoded row in execution->row. */
MUST_USE enum status session_save(struct execution *execution, struct session_object *object,
                                  bool writes_state);

/* Write object->row, which has its object id, state and log, as a new session. It replaces the
 * session or the tombstone of that name, and takes over a live session's items. Notes no change. */
MUST_USE enum status session_import(struct execution *execution, struct session_object *object);

/* Of the session's own documents and its log, as clients count them. */
uint64_t session_bytes(const struct session_row *row);

/* Refuse: there is no such session. */
void session_refuse_absent(const struct session_object *object, struct operation_result *result);

/* Delete the stored session @id, for an erasure; one that has expired leaves no mark. */
MUST_USE enum status session_remove(struct execution *execution, struct slice id);

/* Upkeep; see noun.h. An expired session's row becomes absent at once; what hung off it is queued
 * for purging. */
MUST_USE enum status session_expire(struct execution *execution, uint64_t namespace_id,
                                    struct slice id, uint32_t *budget);
/* The mark of a deleted session has served its day. */
MUST_USE enum status session_forget(struct execution *execution, uint64_t namespace_id,
                                    struct slice id, uint32_t *budget);
/* The namespace is deleted, and its session with it: leaves no mark, notes no change. */
MUST_USE enum status session_abandon(struct execution *execution, uint64_t namespace_id,
                                     struct slice id, uint32_t *budget);

/* preconditions_hold() of the session as it is stored. */
bool session_meets(const struct session_object *object, const struct preconditions *preconditions,
                   struct operation_result *result);
/* The same for a write, which has to name the epoch if only the owner may write. */
bool session_may_write(const struct session_object *object,
                       const struct preconditions *preconditions, struct operation_result *result);

#endif
