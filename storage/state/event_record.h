/* The stored format of an event from FEATURE_LEVEL_COMPRESSED_EVENTS on:
 *
 *   u8 2
 *   varint time of creation, distance to the previous event, log_count, log_bytes
 *   id and type, each with its size in front as a varint
 *   varint plain size of the data; 0: it is not compressed
 *   the data or its frames (event_frames.h), up to the end
 *
 * The event's seq is in the key. A record whose first byte is 1 is an event_row from an earlier
 * feature level, and is never converted. Pure functions, callable from any thread. */
#ifndef HOLDFAST_STORAGE_EVENT_RECORD_H
#define HOLDFAST_STORAGE_EVENT_RECORD_H

#include "storage/schema/rows.h"

struct event_record {
    struct event_row row; /* row.data is in stored form, possibly compressed. */
    uint32_t plain_bytes; /* Uncompressed size of the data; 0 if it is not compressed. */
};

/* The size of the data as clients see it. */
static inline size_t event_record_data_bytes(const struct event_record *record)
{
    return record->plain_bytes > 0 ? record->plain_bytes : record->row.data.size;
}

/* Append the encoded @record in the format of @feature_level. Pass the cluster's level
 * (feature.h), not this node's, because all nodes must store identical bytes. */
void event_record_encode(const struct event_record *record, unsigned feature_level,
                         struct buffer *payload);

/* Decode @payload; @seq comes from the record's key. @record borrows from @payload. Errors:
 * STATUS_CORRUPT, STATUS_UNSUPPORTED. */
MUST_USE enum status event_record_decode(uint64_t seq, struct slice payload,
                                         struct event_record *record);

#endif
