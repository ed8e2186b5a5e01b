#include "api/dispatch/event_compressor.h"

#include <zstd.h>

#include "base/core/buffer.h"
#include "base/core/shortage.h"
#include "storage/state/event_frames.h"

/* The zstd level. On 2 KB of English text, level 3 takes a third longer and saves under 1 %
 * more. */
#define COMPRESSION_LEVEL 1

static void append_frame(struct event_compressor *compressor, struct slice plain,
                         struct buffer *frames)
{
    size_t bound = ZSTD_compressBound(plain.size);
    size_t size = ZSTD_compressCCtx(compressor->zstd, buffer_reserve(frames, bound), bound,
                                    plain.data, plain.size, COMPRESSION_LEVEL);

    if (ZSTD_isError(size)) { /* The buffer is large enough, so only an allocation can fail. */
        shortage_exit("could not allocate memory to compress an event");
    }
    (void)buffer_extend(frames, size); /* zstd has already written the bytes. */
}

static void make_frames(struct event_compressor *compressor, struct slice data,
                        struct buffer *frames)
{
    if (compressor->zstd == NULL) {
        compressor->zstd = ZSTD_createCCtx();
    }
    if (compressor->zstd == NULL) {
        shortage_exit("could not allocate memory to compress an event");
    }
    while (data.size > 0) {
        size_t size = data.size < EVENT_FRAME_BYTES ? data.size : EVENT_FRAME_BYTES;

        append_frame(compressor, slice_of(data.data, size), frames);
        data = slice_from(data, size);
    }
}

bool event_compressor_run_one(struct event_compressor *compressor, struct new_event *event,
                              struct arena *arena)
{
    struct buffer frames = BUFFER_EMPTY;
    bool is_smaller;

    if (event->plain_bytes > 0 || event->data.size <= EVENT_COMPRESSOR_PLAIN_BYTES) {
        return false;
    }
    make_frames(compressor, event->data, &frames);
    is_smaller = frames.size * 8 <= event->data.size * 7;
    if (is_smaller) {
        new_event_hash(event, event->plain_hash);
        event->plain_bytes = (uint32_t)event->data.size;
        event->data = arena_copy(arena, buffer_slice(&frames));
    }
    buffer_close(&frames);
    return is_smaller;
}

bool event_compressor_run(struct event_compressor *compressor, struct command *command,
                          struct arena *arena)
{
    bool has_changed = false;

    for (uint32_t i = 0; i < command->n_operations; i++) {
        struct operation *operation = &command->operations[i];

        if (operation->kind != OPERATION_EVENTS_APPEND) {
            continue;
        }
        for (uint32_t k = 0; k < operation->append.n_events; k++) {
            if (event_compressor_run_one(compressor, &operation->append.events[k], arena)) {
                has_changed = true;
            }
        }
    }
    return has_changed;
}

void event_compressor_close(struct event_compressor *compressor)
{
    (void)ZSTD_freeCCtx(compressor->zstd); /* Always returns 0. */
    compressor->zstd = NULL;
}
