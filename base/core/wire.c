#include "base/core/wire.h"

void wire_set_u32(struct buffer *buffer, size_t offset, uint32_t value)
{
    CHECK(offset <= buffer->size && buffer->size - offset >= sizeof value);
    value = htole32(value);
    memcpy(buffer->data + offset, &value, sizeof value);
}

void wire_set_u64(struct buffer *buffer, size_t offset, uint64_t value)
{
    CHECK(offset <= buffer->size && buffer->size - offset >= sizeof value);
    value = htole64(value);
    memcpy(buffer->data + offset, &value, sizeof value);
}

enum status wire_done(const struct wire_reader *reader)
{
    return reader->failed || reader->rest.size > 0 ? STATUS_CORRUPT : STATUS_OK;
}
