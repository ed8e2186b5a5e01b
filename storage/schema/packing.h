/* A shorter form of encoded results, for those that are stored with an idempotency key.
 *
 * Most of a result are numbers of 64 bits that need one or two bytes, and ids that are UUIDs and
 * occur more than once. Execution cannot use zstd, whose versions give different bytes. Packed
 * bytes are a sequence of
 *
 *   run    u8 (16 * literals + zeros), never 0; if literals is 15: varint of how many more there
 *          are; the literals. Stands for the literals, followed by that many zero bytes.
 *   uuid   u8 0, u8 0, its 16 bytes. Stands for its text in lower case.
 *   again  u8 0, u8 n. Stands for the same text as the nth uuid, counted from 1.
 *
 * What packing_pack() writes is part of the state, so it never changes. Pure, any thread. */
#ifndef HOLDFAST_STORAGE_PACKING_H
#define HOLDFAST_STORAGE_PACKING_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* So many UUIDs can be referred to again; later ones are always written out. */
#define PACKING_KNOWN_UUIDS 16u

/* Append the packed form of any @bytes to @packed. */
void packing_pack(struct slice bytes, struct buffer *packed);

/* Append what @packed stands for to @bytes: at most 18 times its size. STATUS_CORRUPT. */
MUST_USE enum status packing_unpack(struct slice packed, struct buffer *bytes);

#endif
