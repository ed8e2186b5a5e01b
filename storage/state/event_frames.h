/* The compressed format of an event's data, and its decompression.
 *
 * The format is a sequence of zstd frames. Each but the last holds EVENT_FRAME_BYTES of data, so a
 * stream can send a large event in chunks without decompressing all of it for each chunk. The
 * uncompressed size is stored separately, and no frame can make the output exceed it.
 *
 * Only api threads compress (api/dispatch/event_compressor.h), never execution, because zstd
 * versions produce different bytes. All versions decompress them to the same data. */
#ifndef HOLDFAST_STORAGE_EVENT_FRAMES_H
#define HOLDFAST_STORAGE_EVENT_FRAMES_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Part of the stored format: never change it. */
#define EVENT_FRAME_BYTES (32u << 10)

struct event_frames {
    struct slice bytes;
    size_t plain_bytes; /* Uncompressed size; at most LIMIT_EVENT_DATA_BYTES. */
};

/* Not thread-safe. Initialize by zeroing; memory is allocated on first use. */
struct event_decompressor {
    /* Private. */
    struct ZSTD_DCtx_s *zstd;
    struct buffer plain;
    bool is_large; /* The buffer has held a large event. */
};

/* Decompress at least @size bytes of @frames, starting at @offset, or up to the end if fewer
 * remain. @plain borrows from @decompressor until its next call. Returns STATUS_CORRUPT if a frame
 * is invalid or has the wrong size, or if @offset is beyond the end. */
MUST_USE enum status event_decompress(struct event_decompressor *decompressor,
                                      struct event_frames frames, size_t offset, size_t size,
                                      struct slice *plain);

/* Free the output buffer if a large event has made it grow. */
void event_decompressor_shrink(struct event_decompressor *decompressor);

/* Free all memory. The decompressor can be reused afterwards. */
void event_decompressor_close(struct event_decompressor *decompressor);

#endif
