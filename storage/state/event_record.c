#include "storage/state/event_record.h"

#include "base/core/limits.h"
#include "base/core/wire.h"
#include "storage/schema/old_levels.h"

#define VERSION_SHORT 2 /* Version 1 is an event_row. */

void event_record_encode(const struct event_record *record, unsigned feature_level,
                         struct buffer *payload)
{
    const struct event_row *row = &record->row;

    if (feature_level < FEATURE_LEVEL_COMPRESSED_EVENTS && record->plain_bytes == 0) {
        event_row_encode(row, payload);
        return;
    }
    wire_put_u8(payload, VERSION_SHORT);
    wire_put_varint(payload, row->created_at_ms);
    wire_put_varint(payload, row->seq - row->prev_seq);
    wire_put_varint(payload, row->log_count);
    wire_put_varint(payload, row->log_bytes);
    wire_put_short_bytes(payload, row->id);
    wire_put_short_bytes(payload, row->type);
    wire_put_varint(payload, record->plain_bytes);
    buffer_append_slice(payload, row->data);
}

static enum status decode_short(uint64_t seq, struct wire_reader *reader,
                                struct event_record *record)
{
    struct event_row *row = &record->row;
    uint64_t distance;
    uint64_t plain_bytes;

    row->seq = seq;
    row->created_at_ms = wire_get_varint(reader);
    distance = wire_get_varint(reader);
    row->log_count = wire_get_varint(reader);
    row->log_bytes = wire_get_varint(reader);
    row->id = wire_get_short_bytes(reader);
    row->type = wire_get_short_bytes(reader);
    plain_bytes = wire_get_varint(reader);
    if (reader->failed || distance > seq || plain_bytes > LIMIT_EVENT_DATA_BYTES) {
        return STATUS_CORRUPT;
    }
    row->prev_seq = seq - distance;
    row->data = reader->rest;
    record->plain_bytes = (uint32_t)plain_bytes;
    return STATUS_OK;
}

enum status event_record_decode(uint64_t seq, struct slice payload, struct event_record *record)
{
    struct wire_reader reader = wire_reader_of(payload);
    uint8_t version = wire_get_u8(&reader);

    if (version == VERSION_SHORT) {
        return decode_short(seq, &reader, record);
    }
    record->plain_bytes = 0;
    return event_row_decode(payload, &record->row); /* Rejects unknown versions. */
}
