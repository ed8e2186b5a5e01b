/* The stored format of an item. A state can hold millions of items, so the format uses varints and
 * omits whatever can be derived from the key or the content:
 *
 *   u8 2, u8 flags (item_record.c)
 *   varint revision, time of creation, time from then to the last update
 *   if the flags say so: content type and user, each with its size in front as a varint
 *   if the flags say so: varint time to live, time of expiry
 *   the value, up to the end
 *
 * A record whose first byte is 1 is an item_row written at feature level 1. It keeps that format
 * until the item changes. Callable from any thread. */
#ifndef HOLDFAST_STORAGE_ITEM_RECORD_H
#define HOLDFAST_STORAGE_ITEM_RECORD_H

#include "storage/kv/store.h"
#include "storage/schema/rows.h"

/* Append the encoded @row in the format of @feature_level. Pass the cluster's level (feature.h),
 * not this node's, because all nodes must store identical bytes. */
void item_record_encode(const struct item_row *row, unsigned feature_level, struct buffer *payload);

/* Decode a record; @key is its full key, from key_item(). @row borrows from @key and @payload.
 * Errors: STATUS_CORRUPT, STATUS_UNSUPPORTED. */
MUST_USE enum status item_record_decode(struct slice key, struct slice payload,
                                        struct item_row *row);

/* Read an item, even an expired one, or return STATUS_NOT_FOUND. @row borrows from @txn
 * and @key. */
MUST_USE enum status item_read(struct txn *txn, uint64_t namespace_id, struct slice key,
                               struct item_row *row);

/* True if @value counted as JSON at feature level 1. Such items must stay importable, although
 * they may contain NUL bytes: that level validated with jansson, which skips them. */
bool item_record_was_json(struct slice value);

#endif
