/* What message_decode() takes has one encoding: the bytes that it came from. */
#include <stdlib.h>

#include "base/core/check.h"
#include "raft/seam/messages.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buffer again = BUFFER_EMPTY;
    struct raft_message message;
    unsigned entry = 0;

    if (message_decode(slice_of(data, size), &message) != STATUS_OK) {
        return 0;
    }
    CHECK(message_encode(&message, &entry, &again));
    CHECK(slice_equals(buffer_slice(&again), slice_of(data, size)));
    message_close(&message);
    buffer_close(&again);
    return 0;
}
