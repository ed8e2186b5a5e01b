/* The compressed form of an event's data, and how it is read.
 *
 * It is a sequence of zstd frames. Each but the last holds EVENT_FRAME_BYTES of the data, so that a
 * stream can send a large event in pieces without decompressing all of it for each piece. The size
 * of the data is stored beside the frames, and nothing in a frame makes the result larger.
 *
 * Only api threads compress (api/dispatch/event_compressor.h), because versions of the library
 * write different bytes. All versions read the same data from them. */
#ifndef HOLDFAST_STORAGE_EVENT_FRAMES_H
#define HOLDFAST_STORAGE_EVENT_FRAMES_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Stored: never change it. */
#define EVENT_FRAME_BYTES (32u << 10)

struct event_frames {
    struct slice bytes;
    size_t plain_bytes; /* At most LIMIT_EVENT_DATA_BYTES. */
};

/* For one thread at a time. A zeroed struct is ready; it allocates when it is first used. */
struct event_decompressor {
    /* Private. */
    struct ZSTD_DCtx_s *zstd;
    struct buffer plain;
    bool is_large; /* The buffer has held a large event. */
};

/* The data of @frames from @offset on: at least @size bytes, or all that are left. @plain borrows
 * from @decompressor until its next call. STATUS_CORRUPT: a frame is invalid or holds more or fewer
 * bytes than it should, or @offset is beyond the end. */
MUST_USE enum status event_decompress(struct event_decompressor *decompressor,
                                      struct event_frames frames, size_t offset, size_t size,
                                      struct slice *plain);

/* Release the memory that a large event has needed. */
void event_decompressor_shrink(struct event_decompressor *decompressor);

/* Release all memory; it can be used again. */
void event_decompressor_close(struct event_decompressor *decompressor);

#endif
