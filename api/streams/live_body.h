/* A body of text/event-stream: frames that come when there is news, in pieces. It is what event
 * streams and the change feed share.
 *
 * Browsers give up on any status but 200. So if nobody confirms that this node is up to date, the
 * answer is an empty body; and when the server stops, the body ends. The client then returns, after
 * a time that differs from one to the next, and says which frame it has got last. The body also
 * ends within 15 s once the client has lost the right to it.
 *
 * Some libraries call their handler at every empty line, so one comes only after data. Comments and
 * the "retry" line become part of the next frame.
 *
 * On the thread of the request. */
#ifndef HOLDFAST_API_LIVE_BODY_H
#define HOLDFAST_API_LIVE_BODY_H

#include "api/access/access.h"
#include "api/http/request.h"
#include "api/thread/context.h"

#define LIVE_BODY_LEAST_HEARTBEAT_MS 1000u
#define LIVE_BODY_MOST_HEARTBEAT_MS  15000u /* Also the default. */

/* Embedded in what is followed, zeroed at first. */
struct live_body {
    /* Set by the owner. */
    /* Write what is new in @view, until the piece is full. Any status but STATUS_OK ends the body.
     */
    enum status (*write)(struct live_body *body, struct view *view);
    /* Release the owner's memory. */
    void (*close)(struct live_body *body);
    /* The longest silence that the client has asked for, or 0. The first line confirms it, so that
     * the client can tell a dead connection from a proxy that dropped its parameter. */
    unsigned heartbeat_ms;
    /* In write(): nothing was sent for a while, so a frame would be welcome. Without one, a comment
     * shows that the connection lives. */
    bool is_quiet;
    /* Set by write(): there is more, though the piece is not full. */
    bool has_more;
    /* Private. */
    struct body_source source;
    struct api_thread *thread;
    struct deadline alive;
    struct deadline look; /* At the rights, again. */
    struct access_grant grant;
    bool is_ended;
    struct buffer rest;   /* Of a frame that did not fit. */
    size_t begun_bytes;   /* Of a frame that is rendered again. */
    struct buffer *bytes; /* The piece that is written now, ... */
    size_t end;           /* ... and its size when it is full. */
    bool is_full;
};

/* In write(): is there no room for another frame? */
static inline bool live_body_is_full(const struct live_body *body)
{
    return body->is_full;
}

/* In write(): append a small frame or part of one, which is kept as far as it does not fit. */
void live_body_write(struct live_body *body, struct slice frame);

/* In write(): append as much of @text, which is UTF-8, as fills the piece. Returns how many of its
 * bytes were taken. The time does not depend on how many are left. */
size_t live_body_write_some(struct live_body *body, struct slice text);

/* In write(): live_body_write_some() looks at no more than this many bytes of its text. */
size_t live_body_wanted_bytes(const struct live_body *body);

/* In write(): append a frame of any size. False if it did not fit: the next frame that is written
 * has to be the same one again, or live_body_has_begun() tells that it cannot be. */
bool live_body_write_large(struct live_body *body, struct slice frame);
bool live_body_has_begun(const struct live_body *body);

/* There is news: write() is called soon. Not from within write(). */
void live_body_resume(struct live_body *body);

/* End the body soon, so that the client reconnects. Not from within write(). */
void live_body_end(struct live_body *body);

/* Answer @request with the body. */
void live_body_respond(struct live_body *body, struct request *request);

/* For request.on_unconfirmed. */
void live_body_respond_later(struct request *request);

/* The query parameter that polyfills of EventSource send instead of the header Last-Event-ID. */
#define LIVE_BODY_LAST_ID "lastEventId"

/* The id of the last frame that the client has received, from the header or else the parameter;
 * false if it sent neither. An id that is not a number becomes UINT64_MAX. */
bool live_body_last_id(const struct request *request, uint64_t *id);

#endif
