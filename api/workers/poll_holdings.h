/* The tasks that a waiting poll holds. Each is watched, so that the poll is answered as soon as its
 * worker has to stop one of them. On the thread of the loop. */
#ifndef HOLDFAST_API_POLL_HOLDINGS_H
#define HOLDFAST_API_POLL_HOLDINGS_H

#include "api/http/request.h"
#include "storage/schema/tasks/fields.h"
#include "storage/state/view.h"

struct poll_holdings;

/* Watch what @poll of @request holds and does not complete; the ids are copied. If the attempt of
 * one is over in @view or later, or is being cancelled, @on_stop is called from the loop. It has to
 * end the holdings. NULL: the poll holds nothing. */
struct poll_holdings *poll_holdings_begin(struct request *request,
                                          const struct poll_operation *poll, struct view *view,
                                          uint64_t namespace_id, handler_cb on_stop);

/* Accepts NULL. */
void poll_holdings_end(struct poll_holdings *holdings);

#endif
