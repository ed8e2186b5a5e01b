/*   cursor   u8 version, u64 hash of the filters, bytes position, u64 checksum of all before;
 *            then base64url. Version 2 has u64 imported_revision after the hash. */
#include "api/input/cursor.h"

#include <xxhash.h>

#include "base/core/wire.h"
#include "base/text/base64.h"

#define CURSOR_VERSION   1
#define CURSOR_IMPORTED  2
#define CURSOR_MAX_BYTES 4096

void cursor_filters_add(struct cursor_filters *filters, struct slice piece)
{
    wire_put_bytes(&filters->pieces, piece);
}

void cursor_filters_add_number(struct cursor_filters *filters, uint64_t number)
{
    wire_put_u64(&filters->pieces, number);
}

uint64_t cursor_filters_hash(struct cursor_filters *filters)
{
    uint64_t hash = XXH3_64bits(filters->pieces.data, filters->pieces.size);

    buffer_close(&filters->pieces);
    return hash;
}

void cursor_encode(struct slice position, uint64_t filters_hash, uint64_t imported_revision,
                   struct buffer *text)
{
    struct buffer bytes = BUFFER_EMPTY;

    wire_put_u8(&bytes, imported_revision == 0 ? CURSOR_VERSION : CURSOR_IMPORTED);
    wire_put_u64(&bytes, filters_hash);
    if (imported_revision != 0) {
        wire_put_u64(&bytes, imported_revision);
    }
    wire_put_bytes(&bytes, position);
    wire_put_u64(&bytes, XXH3_64bits(bytes.data, bytes.size));
    base64_encode(BASE64_URL, buffer_slice(&bytes), text);
    buffer_close(&bytes);
}

static enum status read_cursor(struct slice bytes, uint64_t filters_hash, struct slice *position,
                               uint64_t *imported_revision)
{
    struct wire_reader reader = wire_reader_of(bytes);
    uint8_t version = wire_get_u8(&reader);
    uint64_t hash = wire_get_u64(&reader);
    uint64_t imported = version == CURSOR_IMPORTED ? wire_get_u64(&reader) : 0;
    struct slice found = wire_get_bytes(&reader);
    uint64_t checksum = wire_get_u64(&reader);

    if (wire_done(&reader) != STATUS_OK || hash != filters_hash || found.size == 0 ||
        version != (imported == 0 ? CURSOR_VERSION : CURSOR_IMPORTED) ||
        checksum != XXH3_64bits(bytes.data, bytes.size - sizeof(uint64_t))) {
        return STATUS_INVALID;
    }
    *position = found;
    *imported_revision = imported;
    return STATUS_OK;
}

enum status cursor_decode(struct slice text, uint64_t filters_hash, struct buffer *position,
                          uint64_t *imported_revision)
{
    struct buffer bytes = BUFFER_EMPTY;
    enum status status = STATUS_INVALID;
    struct slice found;

    if (text.size <= CURSOR_MAX_BYTES && base64_decode(BASE64_URL, text, &bytes)) {
        status = read_cursor(buffer_slice(&bytes), filters_hash, &found, imported_revision);
    }
    if (status == STATUS_OK) {
        buffer_append_slice(position, found);
    }
    buffer_close(&bytes);
    return status;
}
