#include "storage/schema/packing.h"

#include "base/core/wire.h"
#include "base/text/hex.h"

#define MOST_IN_RUN 15u
#define UUID_MARK   0

struct known_uuids {
    unsigned n;
    uint8_t bytes[PACKING_KNOWN_UUIDS][UUID_RAW_BYTES];
};

static void remember(struct known_uuids *known, const uint8_t *uuid)
{
    if (known->n < PACKING_KNOWN_UUIDS) {
        memcpy(known->bytes[known->n++], uuid, UUID_RAW_BYTES);
    }
}

/* --- Packing --- */

static void put_uuid(struct known_uuids *known, const uint8_t *uuid, struct buffer *packed)
{
    wire_put_u8(packed, UUID_MARK);
    for (unsigned i = 0; i < known->n; i++) {
        if (memcmp(known->bytes[i], uuid, UUID_RAW_BYTES) == 0) {
            wire_put_u8(packed, (uint8_t)(i + 1));
            return;
        }
    }
    wire_put_u8(packed, 0);
    buffer_append(packed, uuid, UUID_RAW_BYTES);
    remember(known, uuid);
}

/* Encode one run from the start of @bytes. Returns the number of input bytes consumed. */
static size_t put_run(struct slice bytes, struct buffer *packed)
{
    const uint8_t *zero = memchr(bytes.data, 0, bytes.size);
    size_t literals = zero == NULL ? bytes.size : (size_t)(zero - bytes.data);
    size_t zeros = 0;

    while (zeros < MOST_IN_RUN && literals + zeros < bytes.size &&
           bytes.data[literals + zeros] == 0) {
        zeros++;
    }
    wire_put_u8(packed, (uint8_t)((literals < MOST_IN_RUN ? literals : MOST_IN_RUN) * 16 + zeros));
    if (literals >= MOST_IN_RUN) {
        wire_put_varint(packed, literals - MOST_IN_RUN);
    }
    buffer_append(packed, bytes.data, literals);
    return literals + zeros;
}

/* UUIDs are detected only between runs. That suffices, because each string follows its length
 * prefix, whose trailing zero bytes end a run. */
void packing_pack(struct slice bytes, struct buffer *packed)
{
    struct known_uuids known = {0};
    uint8_t uuid[UUID_RAW_BYTES];

    while (bytes.size > 0) {
        if (hex_read_uuid(bytes, uuid)) {
            put_uuid(&known, uuid, packed);
            bytes = slice_from(bytes, UUID_TEXT_BYTES);
        } else {
            bytes = slice_from(bytes, put_run(bytes, packed));
        }
    }
}

/* --- Unpacking --- */

static void write_uuid(const uint8_t *uuid, struct buffer *bytes)
{
    char text[UUID_TEXT_BYTES + 1];

    hex_uuid(uuid, text);
    buffer_append(bytes, text, UUID_TEXT_BYTES);
}

static void get_uuid(struct wire_reader *reader, struct known_uuids *known, struct buffer *bytes)
{
    unsigned nth = wire_get_u8(reader);
    struct slice uuid = wire_get_raw(reader, nth == 0 ? UUID_RAW_BYTES : 0);

    if (reader->failed || nth > known->n) {
        reader->failed = true;
    } else if (nth > 0) {
        write_uuid(known->bytes[nth - 1], bytes);
    } else {
        write_uuid(uuid.data, bytes);
        remember(known, uuid.data);
    }
}

static void get_run(struct wire_reader *reader, unsigned counts, struct buffer *bytes)
{
    static const uint8_t zeros[MOST_IN_RUN] = {0};
    uint64_t more = counts / 16 == MOST_IN_RUN ? wire_get_varint(reader) : 0;

    if (more > reader->rest.size) {
        reader->failed = true;
        return;
    }
    buffer_append_slice(bytes, wire_get_raw(reader, counts / 16 + (size_t)more));
    buffer_append(bytes, zeros, counts % 16);
}

enum status packing_unpack(struct slice packed, struct buffer *bytes)
{
    struct wire_reader reader = wire_reader_of(packed);
    struct known_uuids known = {0};

    while (!reader.failed && reader.rest.size > 0) {
        unsigned first = wire_get_u8(&reader);

        if (first == UUID_MARK) {
            get_uuid(&reader, &known, bytes);
        } else {
            get_run(&reader, first, bytes);
        }
    }
    return wire_done(&reader);
}
