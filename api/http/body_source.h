/* A response body that is read in pieces, because it is too large for memory or not complete yet.
 *
 * The connection reads the next piece once the kernel has accepted the previous one. A slow client
 * therefore costs the memory of one piece; the source only remembers its position.
 *
 * While the source waits for data, the connection still detects a client that disconnects or
 * half-closes. On shutdown, the server sets api_thread.is_draining and resumes each waiting source,
 * which should then end its body at a point where the client can resume on another node. A body
 * that is still open after the shutdown timeout is aborted.
 *
 * All calls run on the request's thread. The request may have ended by then, so a source must not
 * keep pointers into it. */
#ifndef HOLDFAST_API_BODY_SOURCE_H
#define HOLDFAST_API_BODY_SOURCE_H

#include "base/core/buffer.h"

enum body_progress {
    BODY_MORE,  /* Data was appended, and more is available. */
    BODY_LATER, /* No more data for now: wait for body_source_resume(). */
    BODY_END,   /* The body is complete. */
    /* Read error or short body: close the connection, so the client sees the truncation. */
    BODY_FAILED,
};

/* The body's length is not known when the response begins. */
#define BODY_SIZE_UNKNOWN UINT64_MAX

struct body_source {
    uint64_t size; /* Total body length in bytes (above 0), or BODY_SIZE_UNKNOWN. */
    /* Append up to @size bytes to @bytes. They are sent unless the result is BODY_FAILED. On
     * shutdown, each waiting source is read once more, with api_thread.is_draining set; see the top
     * of this file. */
    enum body_progress (*read)(struct body_source *source, size_t size, struct buffer *bytes);
    /* Release the source. Called exactly once, even if the body is cut short or never sent. */
    void (*close)(struct body_source *source);
    /* Private: set by the consumer of the body (connection_output.c, or a test). */
    void (*on_resume)(struct body_source *source);
    void *reader;
};

/* Signal that more data, or the end of the body, is available after BODY_LATER. read() is called
 * again at the end of this loop iteration, or once the previous piece has been sent. Does nothing
 * unless the last read() returned BODY_LATER, so do not call it from within read(). */
static inline void body_source_resume(struct body_source *source)
{
    if (source->on_resume != NULL) {
        source->on_resume(source);
    }
}

#endif
