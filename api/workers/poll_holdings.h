/* A waiting poll lists the tasks that its worker is running ("holding"). This module watches
 * them, so that the poll returns as soon as one must be stopped. Used only on the request's api
 * thread. */
#ifndef HOLDFAST_API_POLL_HOLDINGS_H
#define HOLDFAST_API_POLL_HOLDINGS_H

#include "api/http/request.h"
#include "storage/schema/tasks/fields.h"
#include "storage/state/view.h"

struct poll_holdings;

/* Watch the tasks that @poll holds, except those that it completes; their ids are copied. If a
 * task's attempt has ended or is being cancelled, in @view or later, @on_stop is called from the
 * event loop and must call poll_holdings_end(). Returns NULL if @poll holds no tasks. */
struct poll_holdings *poll_holdings_begin(struct request *request,
                                          const struct poll_operation *poll, struct view *view,
                                          uint64_t namespace_id, handler_cb on_stop);

/* Accepts NULL. */
void poll_holdings_end(struct poll_holdings *holdings);

#endif
