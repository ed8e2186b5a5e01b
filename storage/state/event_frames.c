#include "storage/state/event_frames.h"

#include <zstd.h>

#include "base/core/shortage.h"

/* event_decompressor_shrink() frees a buffer that has held more than this. */
#define KEPT_BYTES (256u << 10)

/* Split the next frame off @rest. The last frame includes all remaining bytes, so that trailing
 * garbage makes decompression fail. */
static enum status next_frame(struct slice *rest, bool is_last, struct slice *frame)
{
    size_t size = is_last ? rest->size : ZSTD_findFrameCompressedSize(rest->data, rest->size);

    if (ZSTD_isError(size)) {
        return STATUS_CORRUPT;
    }
    *frame = slice_of(rest->data, size);
    *rest = slice_from(*rest, size);
    return STATUS_OK;
}

/* Decompress @frame and append the result, which must be exactly @size bytes. */
static enum status decompress_frame(struct event_decompressor *decompressor, struct slice frame,
                                    size_t size)
{
    uint8_t *place = buffer_extend(&decompressor->plain, size);

    if (decompressor->zstd == NULL) {
        decompressor->zstd = ZSTD_createDCtx();
    }
    if (decompressor->zstd == NULL) {
        shortage_exit("could not allocate memory to decompress an event");
    }
    /* A zstd error code never equals a valid size, so this detects errors and wrong sizes. */
    return ZSTD_decompressDCtx(decompressor->zstd, place, size, frame.data, frame.size) == size
               ? STATUS_OK
               : STATUS_CORRUPT;
}

enum status event_decompress(struct event_decompressor *decompressor, struct event_frames frames,
                             size_t offset, size_t size, struct slice *plain)
{
    size_t begin = offset - offset % EVENT_FRAME_BYTES;
    size_t end;

    if (offset > frames.plain_bytes) {
        return STATUS_CORRUPT;
    }
    end = size < frames.plain_bytes - offset ? offset + size : frames.plain_bytes;
    decompressor->is_large = decompressor->is_large || end - begin > KEPT_BYTES;
    buffer_clear(&decompressor->plain);
    (void)buffer_reserve(&decompressor->plain, end - begin); /* Filled by the loop below. */
    for (size_t at = 0; at < end; at += EVENT_FRAME_BYTES) {
        size_t left = frames.plain_bytes - at;
        bool is_last = left <= EVENT_FRAME_BYTES;
        struct slice frame;
        enum status status = next_frame(&frames.bytes, is_last, &frame);

        if (status == STATUS_OK && at >= begin) {
            status = decompress_frame(decompressor, frame, is_last ? left : EVENT_FRAME_BYTES);
        }
        if (status != STATUS_OK) {
            return status;
        }
    }
    *plain = slice_from(buffer_slice(&decompressor->plain), offset - begin);
    return STATUS_OK;
}

void event_decompressor_shrink(struct event_decompressor *decompressor)
{
    if (decompressor->is_large) {
        buffer_close(&decompressor->plain);
        decompressor->is_large = false;
    }
}

void event_decompressor_close(struct event_decompressor *decompressor)
{
    (void)ZSTD_freeDCtx(decompressor->zstd); /* Always returns 0. */
    buffer_close(&decompressor->plain);
    *decompressor = (struct event_decompressor){.zstd = NULL};
}
