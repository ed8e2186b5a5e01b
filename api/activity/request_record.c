#include "api/activity/request_record.h"

#include "base/core/wire.h"
#include "base/text/utf8.h"

uint64_t request_record_duration_ms(const struct request_record *record)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < RECORD_WAITS; i++) {
        sum += record->waits_ms[i];
    }
    return sum;
}

void request_record_encode(const struct request_record *record, struct buffer *buffer)
{
    wire_put_varint(buffer, record->at_ms);
    wire_put_varint(buffer, record->status);
    for (unsigned i = 0; i < RECORD_WAITS; i++) {
        wire_put_varint(buffer, record->waits_ms[i]);
    }
    for (unsigned i = 0; i < RECORD_TEXTS; i++) {
        wire_put_short_bytes(buffer, utf8_cut(record->texts[i], RECORD_TEXT_BYTES));
    }
}

bool request_record_next(struct slice *bytes, struct request_record *record)
{
    struct wire_reader reader = wire_reader_of(*bytes);
    struct request_record next;

    next.at_ms = wire_get_varint(&reader);
    next.status = wire_get_varint(&reader);
    for (unsigned i = 0; i < RECORD_WAITS; i++) {
        next.waits_ms[i] = wire_get_varint(&reader);
    }
    for (unsigned i = 0; i < RECORD_TEXTS; i++) {
        next.texts[i] = wire_get_short_bytes(&reader);
        reader.failed = reader.failed || next.texts[i].size > RECORD_TEXT_BYTES;
    }
    if (reader.failed) {
        return false;
    }
    *record = next;
    *bytes = reader.rest;
    return true;
}
