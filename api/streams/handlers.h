/* The handlers of event streams, drafts, the change feed, and questions about silent members.
 *
 * A handler responds exactly once, immediately or later from the same thread
 * (api/http/request.h). */
#ifndef HOLDFAST_API_STREAMS_HANDLERS_H
#define HOLDFAST_API_STREAMS_HANDLERS_H

struct request;

/* change_feed.c */
void change_feed(struct request *request);

/* draft_batch.c */
void draft_batch_post(struct request *request);

/* drafts.c */
void draft_post(struct request *request);

/* event_stream.c */
void event_stream(struct request *request);

/* silence.c */
void silence_get(struct request *request);

#endif
