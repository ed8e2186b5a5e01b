/* Whatever the record of an event holds is refused, or gives data of exactly the size that it says,
 * which is the same when it is read in parts. */
#include "base/core/check.h"
#include "storage/state/event_frames.h"
#include "storage/state/event_record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_frames(struct event_frames frames)
{
    struct event_decompressor decompressors[2] = {{.zstd = NULL}, {.zstd = NULL}};
    size_t offset = frames.plain_bytes / 2;
    struct slice whole;
    struct slice part;
    enum status status = event_decompress(&decompressors[0], frames, offset, 1, &part);

    if (event_decompress(&decompressors[1], frames, 0, SIZE_MAX, &whole) == STATUS_OK) {
        CHECK(whole.size == frames.plain_bytes);
        CHECK(status == STATUS_OK && part.size > 0);
        CHECK(slice_equals(part, slice_of(whole.data + offset, part.size)));
    }
    event_decompressor_close(&decompressors[0]);
    event_decompressor_close(&decompressors[1]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct event_record record;

    if (event_record_decode(1000, slice_of(data, size), &record) == STATUS_OK &&
        record.plain_bytes > 0) {
        read_frames((struct event_frames){record.row.data, record.plain_bytes});
    }
    return 0;
}
