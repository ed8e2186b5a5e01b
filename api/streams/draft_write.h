/* One addition to a draft (raft/protocols/drafts.h), sent alone or in a batch:
 *
 * 1. A linearizable read checks that the client would be allowed to append the event.
 * 2. The leader adds the parts, and forwards them to all members.
 * 3. The addition returns to the api thread, which responds. */
#ifndef HOLDFAST_API_DRAFT_WRITE_H
#define HOLDFAST_API_DRAFT_WRITE_H

#include "api/input/place.h"
#include "raft/model/requests.h"
#include "storage/state/view.h"

/* A parsed request to add parts to a draft. The slices are borrowed from the request's input. */
struct draft_write {
    struct slice session_id;
    struct slice id;
    uint32_t from;
    struct slice parts; /* A JSON array. */
    struct preconditions preconditions;
};

/* Makes the body parser keep "parts" as JSON text, in the object that has "from" and "parts". */
extern const struct outline draft_write_outline[];

/* Read the JSON members "from" and "parts" into @write. */
MUST_USE enum status draft_write_read(const struct place *place, struct draft_write *write);

/* Check @write, and queue it as @addition, which must be zeroed except for its deliver(). The
 * caller must then call node_wake(). On failure, responds to @request with an error and returns
 * false. */
MUST_USE bool draft_write_begin(struct request *request, struct view *view, uint64_t namespace_id,
                                const struct draft_write *write, struct draft_addition *addition);

/* Call this when @addition has returned to the api thread. Returns true if its parts were added.
 * Otherwise responds to @request with an error and returns false. */
bool draft_write_end(struct request *request, struct draft_addition *addition);

#endif
