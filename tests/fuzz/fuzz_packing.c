/* Any bytes come back from their packed form, and any packed form unpacks within its bound. */
#include "base/core/check.h"
#include "storage/schema/packing.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void pack_and_unpack(struct slice bytes)
{
    struct buffer packed = BUFFER_EMPTY;
    struct buffer again = BUFFER_EMPTY;

    packing_pack(bytes, &packed);
    CHECK(packing_unpack(buffer_slice(&packed), &again) == STATUS_OK);
    CHECK(slice_equals(buffer_slice(&again), bytes));
    buffer_close(&packed);
    buffer_close(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buffer unpacked = BUFFER_EMPTY;

    pack_and_unpack(slice_of(data, size));
    if (packing_unpack(slice_of(data, size), &unpacked) == STATUS_OK) {
        pack_and_unpack(buffer_slice(&unpacked)); /* These have UUIDs. */
    }
    CHECK(unpacked.size <= 18 * size);
    buffer_close(&unpacked);
    return 0;
}
