/* Compression for the encoded results that are stored with an idempotency key.
 *
 * A result consists mostly of small 64-bit numbers and of repeated UUIDs. Execution cannot use
 * zstd, because its output differs between versions. The packed form is a sequence of:
 *
 *   run    u8 (16 * literals + zeros), never 0; if literals is 15, a varint with the number of
 *          further literals; the literals. Expands to the literals, then that many zero bytes.
 *   uuid   u8 0, u8 0, the 16 bytes of a UUID. Expands to the UUID's text in lower case.
 *   again  u8 0, u8 n. Expands to the same text as the nth uuid, counted from 1.
 *
 * The output of packing_pack() is replicated state, so it must never change. Pure functions,
 * callable from any thread. */
#ifndef HOLDFAST_STORAGE_PACKING_H
#define HOLDFAST_STORAGE_PACKING_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Only the first 16 distinct UUIDs can be back-referenced. Later ones are always written in
 * full. */
#define PACKING_KNOWN_UUIDS 16u

/* Append the packed form of @bytes, which may be arbitrary, to @packed. */
void packing_pack(struct slice bytes, struct buffer *packed);

/* Append the unpacked data, at most 18 times the size of @packed, to @bytes. Returns
 * STATUS_CORRUPT if @packed is malformed. */
MUST_USE enum status packing_unpack(struct slice packed, struct buffer *bytes);

#endif
