/* The handlers that collect recent activity from all members.
 *
 * A handler responds exactly once, now or later, on the same thread (api/http/request.h). */
#ifndef HOLDFAST_API_ACTIVITY_HANDLERS_H
#define HOLDFAST_API_ACTIVITY_HANDLERS_H

struct request;

/* activity_reads.c */
void rates_get(struct request *request);
void requests_list(struct request *request);

#endif
