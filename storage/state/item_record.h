/* How the state stores an item: with nothing that its key or its content tell, and numbers as short
 * as they are, since a state consists of millions of them.
 *
 *   u8 2, u8 flags (item_record.c)
 *   varint revision, time of creation, time from then to the last update
 *   if the flags say so: content type and user, each with its size in front as a varint
 *   if the flags say so: varint time to live, time of expiry
 *   the value, up to the end
 *
 * Records that begin with 1 are an item_row. They were written at feature level 1, and stay as they
 * are until their item changes. Any thread. */
#ifndef HOLDFAST_STORAGE_ITEM_RECORD_H
#define HOLDFAST_STORAGE_ITEM_RECORD_H

#include "storage/kv/store.h"
#include "storage/schema/rows.h"

/* Append the payload of the record of @row. @feature_level: of the cluster (feature.h), as all
 * nodes must store the same. */
void item_record_encode(const struct item_row *row, unsigned feature_level, struct buffer *payload);

/* @key: of the record (key_item()). @row borrows from both. STATUS_CORRUPT, STATUS_UNSUPPORTED. */
MUST_USE enum status item_record_decode(struct slice key, struct slice payload,
                                        struct item_row *row);

/* The item, expired or not; borrows from @txn and @key. STATUS_NOT_FOUND. */
MUST_USE enum status item_read(struct txn *txn, uint64_t namespace_id, struct slice key,
                               struct item_row *row);

#endif
