/* A response body that is read piece by piece: it is too large for memory, or not complete yet.
 *
 * The connection reads the next piece when the operating system has taken the last one. So a slow
 * client costs the memory of one piece; the source only remembers its position.
 *
 * A client that disconnects, or only closes its sending side, is noticed while the body waits. When
 * the server stops, it sets is_draining of the thread and resumes every source, which should then
 * end its body where the client can continue on another node. A body that is still open after the
 * time for stopping is cut off.
 *
 * All calls are on the thread of the request. The request itself has ended: a source must not
 * borrow from it. */
#ifndef HOLDFAST_API_BODY_SOURCE_H
#define HOLDFAST_API_BODY_SOURCE_H

#include "base/core/buffer.h"

enum body_progress {
    BODY_MORE,   /* Something was appended, and there is more. */
    BODY_LATER,  /* There is no more at the moment: wait for body_source_resume(). */
    BODY_END,    /* The body is complete. */
    BODY_FAILED, /* The rest cannot be read: cut the connection, so that the client can tell. */
};

/* The length is not known when the response begins. */
#define BODY_SIZE_UNKNOWN UINT64_MAX

struct body_source {
    uint64_t size; /* Of the whole body, above 0; or BODY_SIZE_UNKNOWN. */
    /* Append up to @size bytes. They are sent whatever this returns, except with BODY_FAILED.
     *
     * When the server stops, it sets api_thread.is_draining and reads each waiting source once
     * more. A source should then end its body where the client can continue on another node.
     * Otherwise the connection is cut when the time for stopping is over. */
    enum body_progress (*read)(struct body_source *source, size_t size, struct buffer *bytes);
    /* Release the source. Called exactly once, at the end of the body or when the client is gone.
     */
    void (*close)(struct body_source *source);
    /* Private: of the reader (connection_output.c, or a test). */
    void (*on_resume)(struct body_source *source);
    void *reader;
};

/* After BODY_LATER: there is more, or the end. read() is called again at the end of this turn of
 * the loop, or as soon as the client has taken the last piece. Does nothing if the last read() did
 * not return BODY_LATER; so do not call it from within read(). */
static inline void body_source_resume(struct body_source *source)
{
    if (source->on_resume != NULL) {
        source->on_resume(source);
    }
}

#endif
