/* A text/event-stream response body, shared by event streams and the change feed. The connection
 * reads it in pieces of limited size, and the owner fills each piece with frames.
 *
 * Browsers stop reconnecting on any status but 200. So a node that cannot confirm that it is up to
 * date sends 200 with no frames, and at shutdown it ends the body. The client then reconnects after
 * a randomized delay, with the id of its last frame. A client that has lost its access rights gets
 * nothing more from the state, and its body ends within 15 s.
 *
 * Some client libraries call their handler at every empty line, so an empty line is sent only after
 * data. Comment lines and the "retry" line therefore become part of the next frame.
 *
 * Used only on the request's thread. */
#ifndef HOLDFAST_API_LIVE_BODY_H
#define HOLDFAST_API_LIVE_BODY_H

#include "api/access/access.h"
#include "api/http/request.h"
#include "api/thread/context.h"

#define LIVE_BODY_LEAST_HEARTBEAT_MS 1000u
#define LIVE_BODY_MOST_HEARTBEAT_MS  15000u /* Also the default. */

/* Embedded in its owner, an event stream or a change feed. Must be zero-initialized. */
struct live_body {
    /* Set by the owner. */
    /* Write frames for the changes in @view until the piece is full. Any status but STATUS_OK
     * ends the body. */
    enum status (*write)(struct live_body *body, struct view *view);
    /* Release the owner's memory. */
    void (*close)(struct live_body *body);
    /* The heartbeat interval, or 0 for the default; write() may change it. A comment line announces
     * each change. Without that confirmation, silence could also mean that a proxy dropped the
     * client's parameter, so the client could not conclude that the connection is dead. */
    unsigned heartbeat_ms;
    /* Read by write(): a heartbeat is due. If write() sends no frame, a comment line is sent
     * instead to show that the connection is alive. */
    bool is_quiet;
    /* Set by write() to request another call, even though the piece is not full. */
    bool has_more;
    /* Private, except that the owner may read @thread. */
    struct body_source source;
    struct api_thread *thread;
    struct deadline alive;
    struct deadline look; /* Timer that checks the rights of a client without news. */
    struct access_grant grant;
    unsigned announced_ms; /* The value of @heartbeat_ms that is in effect. */
    bool is_ended;
    struct buffer rest;   /* Bytes that did not fit into the last piece. */
    size_t begun_bytes;   /* Bytes of the live_body_write_large() frame sent so far. */
    struct buffer *bytes; /* The buffer that receives the current piece. */
    size_t end;           /* The size of @bytes at which the piece is full. */
    bool is_full;
};

/* True if the current piece has no room for another frame. Call only from write(). */
static inline bool live_body_is_full(const struct live_body *body)
{
    return body->is_full;
}

/* Append a small frame, or part of a frame. Bytes that do not fit are buffered for the next
 * piece. Call only from write(). */
void live_body_write(struct live_body *body, struct slice frame);

/* Append as much of the UTF-8 @text as fills the piece, and return the number of bytes consumed.
 * The cost does not depend on the size of the remainder. Call only from write(). */
size_t live_body_write_some(struct live_body *body, struct slice text);

/* How many bytes of text live_body_write_some() would read now, at most. Call only from write(). */
size_t live_body_wanted_bytes(const struct live_body *body);

/* Append a frame of any size; call only from write(). Returns false if only part of it fit. The
 * next write() must then pass the same frame again, or end the body if it cannot.
 * live_body_has_begun() is true while such a frame is incomplete. */
bool live_body_write_large(struct live_body *body, struct slice frame);
bool live_body_has_begun(const struct live_body *body);

/* Schedule a call of write(), because there is new data. Must not be called from write(). */
void live_body_resume(struct live_body *body);

/* End the body soon, so that the client reconnects. Must not be called from write(). */
void live_body_end(struct live_body *body);

/* Respond to @request with status 200, and start streaming @body. */
void live_body_respond(struct live_body *body, struct request *request);

/* Respond with an empty stream, so that the client reconnects later. Meant to be used as the
 * request's on_unconfirmed callback. */
void live_body_respond_later(struct request *request);

/* The query parameter that polyfills of EventSource send instead of the header Last-Event-ID. */
#define LIVE_BODY_LAST_ID "lastEventId"

/* The id of the last frame that the client has received, from the header or else the parameter;
 * false if it sent neither. An id that is not a number becomes UINT64_MAX. */
bool live_body_last_id(const struct request *request, uint64_t *id);

#endif
