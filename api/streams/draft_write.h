/* One addition to a draft (raft/protocols/drafts.h), sent alone or in a batch:
 *
 * 1. A linearizable read tells whether the client could append the event.
 * 2. The leader adds the parts, and tells all members.
 * 3. The addition returns to the api thread, which responds. */
#ifndef HOLDFAST_API_DRAFT_WRITE_H
#define HOLDFAST_API_DRAFT_WRITE_H

#include "api/input/place.h"
#include "raft/model/requests.h"
#include "storage/state/view.h"

/* Borrowed from the input. */
struct draft_write {
    struct slice session_id;
    struct slice id;
    uint32_t from;
    struct slice parts; /* A JSON array. */
    struct preconditions preconditions;
};

/* Of the object that has "from" and "parts". */
extern const struct outline draft_write_outline[];

/* Read "from" and "parts". */
MUST_USE enum status draft_write_read(const struct place *place, struct draft_write *write);

/* Check @write, and queue it as @addition, which is zeroed except for its deliver(). The caller
 * then calls node_wake(). Returns false if it has responded to @request with a refusal instead. */
MUST_USE bool draft_write_begin(struct request *request, struct view *view, uint64_t namespace_id,
                                const struct draft_write *write, struct draft_addition *addition);

/* @addition was delivered. Returns true if its parts were added, and false if it has responded to
 * @request with a refusal. */
bool draft_write_end(struct request *request, struct draft_addition *addition);

#endif
