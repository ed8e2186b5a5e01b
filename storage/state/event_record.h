/* How the state stores an event from FEATURE_LEVEL_COMPRESSED_EVENTS on:
 *
 *   u8 2
 *   varint time of creation, distance to the previous event, log_count, log_bytes
 *   id and type, each with its size in front as a varint
 *   varint plain size of the data; 0: it is not compressed
 *   the data or its frames (event_frames.h), up to the end
 *
 * The event's number is in the key. Records that begin with 1 are an event_row. They were written
 * at an earlier level, and stay as they are. Pure, any thread. */
#ifndef HOLDFAST_STORAGE_EVENT_RECORD_H
#define HOLDFAST_STORAGE_EVENT_RECORD_H

#include "storage/schema/rows.h"

struct event_record {
    struct event_row row; /* Its data is as it is stored. */
    uint32_t plain_bytes; /* Of the data if it is compressed, else 0. */
};

/* The size of the data as clients see it. */
static inline size_t event_record_data_bytes(const struct event_record *record)
{
    return record->plain_bytes > 0 ? record->plain_bytes : record->row.data.size;
}

/* Append the payload of @record. @feature_level: of the cluster (feature.h), as all nodes must
 * store the same. */
void event_record_encode(const struct event_record *record, unsigned feature_level,
                         struct buffer *payload);

/* @seq: from the key. @record borrows from @payload. STATUS_CORRUPT, STATUS_UNSUPPORTED. */
MUST_USE enum status event_record_decode(uint64_t seq, struct slice payload,
                                         struct event_record *record);

#endif
