/* Numbers and byte strings in a fixed, portable form: little-endian, lengths in front.
 *
 * Writing appends to a buffer. Reading walks a slice that may hold anything: a reader that ran
 * over the end is marked as failed, gives zeros and empty slices from then on, and is asked once,
 * at the end, with wire_done(). One thread at a time. */
#ifndef HOLDFAST_BASE_WIRE_H
#define HOLDFAST_BASE_WIRE_H

#include <endian.h>

#include "base/core/buffer.h"
#include "base/core/check.h"
#include "base/core/error.h"

static inline void wire_put_u8(struct buffer *buffer, uint8_t value)
{
    buffer_append_byte(buffer, value);
}

static inline void wire_put_u16(struct buffer *buffer, uint16_t value)
{
    value = htole16(value);
    buffer_append(buffer, &value, sizeof value);
}

static inline void wire_put_u32(struct buffer *buffer, uint32_t value)
{
    value = htole32(value);
    buffer_append(buffer, &value, sizeof value);
}

static inline void wire_put_u64(struct buffer *buffer, uint64_t value)
{
    value = htole64(value);
    buffer_append(buffer, &value, sizeof value);
}

/* A u32 length and the bytes, which are copied; at most UINT32_MAX of them. */
static inline void wire_put_bytes(struct buffer *buffer, struct slice bytes)
{
    CHECK(bytes.size <= UINT32_MAX);
    wire_put_u32(buffer, (uint32_t)bytes.size);
    buffer_append_slice(buffer, bytes);
}

/* A number in as few bytes as it needs: seven bits in each, the lowest first, and the highest bit
 * of all but the last one is set. */
static inline void wire_put_varint(struct buffer *buffer, uint64_t value)
{
    while (value >= 0x80) {
        wire_put_u8(buffer, (uint8_t)(value | 0x80));
        value >>= 7;
    }
    wire_put_u8(buffer, (uint8_t)value);
}

/* As wire_put_bytes(), with the length as a varint. */
static inline void wire_put_short_bytes(struct buffer *buffer, struct slice bytes)
{
    wire_put_varint(buffer, bytes.size);
    buffer_append_slice(buffer, bytes);
}

/* Overwrite four or eight bytes that were appended before, at @offset. */
void wire_set_u32(struct buffer *buffer, size_t offset, uint32_t value);
void wire_set_u64(struct buffer *buffer, size_t offset, uint64_t value);

struct wire_reader {
    struct slice rest; /* What was not read yet. */
    bool failed;
};

static inline struct wire_reader wire_reader_of(struct slice bytes)
{
    return (struct wire_reader){.rest = bytes};
}

/* Private: move @size bytes into @value, or mark the reader as failed and leave @value as it is. */
static inline void wire_get(struct wire_reader *reader, void *value, size_t size)
{
    if (reader->failed || reader->rest.size < size) {
        reader->failed = true;
        return;
    }
    memcpy(value, reader->rest.data, size);
    reader->rest = slice_from(reader->rest, size);
}

static inline uint8_t wire_get_u8(struct wire_reader *reader)
{
    uint8_t value = 0;

    wire_get(reader, &value, sizeof value);
    return value;
}

static inline uint16_t wire_get_u16(struct wire_reader *reader)
{
    uint16_t value = 0;

    wire_get(reader, &value, sizeof value);
    return le16toh(value);
}

static inline uint32_t wire_get_u32(struct wire_reader *reader)
{
    uint32_t value = 0;

    wire_get(reader, &value, sizeof value);
    return le32toh(value);
}

static inline uint64_t wire_get_u64(struct wire_reader *reader)
{
    uint64_t value = 0;

    wire_get(reader, &value, sizeof value);
    return le64toh(value);
}

/* What wire_put_varint() has written. Each number has one encoding: any other one fails. */
static inline uint64_t wire_get_varint(struct wire_reader *reader)
{
    uint64_t value = 0;
    unsigned shift = 0;
    uint8_t byte;

    do {
        byte = wire_get_u8(reader);
        reader->failed =
            reader->failed || shift > 63 || (shift == 63 && byte > 1) || (shift > 0 && byte == 0);
        if (reader->failed) {
            return 0;
        }
        value |= (uint64_t)(byte & 0x7f) << shift;
        shift += 7;
    } while (byte >= 0x80);
    return value;
}

/* Exactly @size bytes without a length in front; borrowed from what the reader walks. */
static inline struct slice wire_get_raw(struct wire_reader *reader, size_t size)
{
    struct slice bytes;

    if (reader->failed || reader->rest.size < size) {
        reader->failed = true;
        return slice_of(NULL, 0);
    }
    bytes = slice_of(reader->rest.data, size);
    reader->rest = slice_from(reader->rest, size);
    return bytes;
}

/* With the length in front. */
static inline struct slice wire_get_bytes(struct wire_reader *reader)
{
    return wire_get_raw(reader, wire_get_u32(reader));
}

/* What wire_put_short_bytes() has written. */
static inline struct slice wire_get_short_bytes(struct wire_reader *reader)
{
    uint64_t size = wire_get_varint(reader);

    reader->failed = reader->failed || size > reader->rest.size;
    return wire_get_raw(reader, (size_t)size);
}

/* STATUS_OK if all reads were inside and nothing is left, else STATUS_CORRUPT. */
MUST_USE enum status wire_done(const struct wire_reader *reader);

#endif
