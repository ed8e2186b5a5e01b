#include "storage/state/event_id.h"

#include "base/core/check.h"
#include "base/core/wire.h"
#include "base/text/hex.h"
#include "storage/kv/row_format.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"

static const struct row_field event_id_fields[] = {
    ROW_FIELD(event_id, seq),      ROW_FIELD(event_id, first_seq),
    ROW_FIELD(event_id, last_seq), ROW_FIELD(event_id, session_created),
    ROW_FIELD(event_id, hash[0]),  ROW_FIELD(event_id, hash[1]),
};
static const struct row_format event_id_format = ROW_FORMAT(event_id_fields);

/* The version byte of the short encoding, used from FEATURE_LEVEL_COMPRESSED_EVENTS on. It is
 * followed by three varints (seq, and its distances to first_seq and last_seq), u8 session_created
 * and the hash. Version 1 is event_id_format. */
#define EVENT_ID_SHORT 2

static void encode_event_id(const struct event_id *known, unsigned feature_level,
                            struct buffer *payload)
{
    if (feature_level < FEATURE_LEVEL_COMPRESSED_EVENTS) {
        row_encode(&event_id_format, known, payload);
        return;
    }
    wire_put_u8(payload, EVENT_ID_SHORT);
    wire_put_varint(payload, known->seq);
    wire_put_varint(payload, known->seq - known->first_seq);
    wire_put_varint(payload, known->last_seq - known->seq);
    wire_put_u8(payload, known->session_created ? 1 : 0);
    wire_put_u64(payload, known->hash[0]);
    wire_put_u64(payload, known->hash[1]);
}

static enum status decode_event_id(struct slice payload, struct event_id *known)
{
    struct wire_reader reader = wire_reader_of(payload);

    if (wire_get_u8(&reader) != EVENT_ID_SHORT) {
        return row_decode(&event_id_format, payload, known);
    }
    known->seq = wire_get_varint(&reader);
    known->first_seq = known->seq - wire_get_varint(&reader);
    known->last_seq = known->seq + wire_get_varint(&reader);
    known->session_created = wire_get_u8(&reader) != 0;
    known->hash[0] = wire_get_u64(&reader);
    known->hash[1] = wire_get_u64(&reader);
    return wire_done(&reader);
}

bool event_id_ordered_key(uint64_t session, struct slice id, struct key *key)
{
    uint8_t uuid[UUID_RAW_BYTES];

    if (id.size != UUID_TEXT_BYTES || !hex_read_uuid(id, uuid) || uuid[6] >> 4 != 7) {
        return false;
    }
    *key = key_ordered_event_id(slice_of(uuid, sizeof uuid), session);
    return true;
}

enum status event_id_read(struct txn *txn, uint64_t session, struct slice id,
                          struct event_id *known)
{
    enum status status = STATUS_NOT_FOUND;
    struct slice payload;
    struct key key;

    if (event_id_ordered_key(session, id, &key)) {
        status = txn_get(txn, key_slice(&key), &payload);
    }
    if (status == STATUS_NOT_FOUND) {
        key = key_event_id(session, id);
        status = txn_get(txn, key_slice(&key), &payload);
    }
    return status == STATUS_OK ? decode_event_id(payload, known) : status;
}

static enum status write_event_id(struct execution *execution, const struct key *key,
                                  const struct event_id *known)
{
    buffer_clear(&execution->row);
    encode_event_id(known, execution->feature_level, &execution->row);
    return txn_put(execution->txn, key_slice(key), buffer_slice(&execution->row));
}

enum status event_id_add(struct execution *execution, uint64_t session, struct slice id,
                         const struct event_id *known)
{
    struct key key;

    if (execution->feature_level < FEATURE_LEVEL_ORDERED_EVENT_IDS ||
        !event_id_ordered_key(session, id, &key)) {
        key = key_event_id(session, id);
    }
    return write_event_id(execution, &key, known);
}

enum status event_id_add_detached(struct execution *execution, uint64_t session, struct slice id,
                                  const struct event_id *known)
{
    struct key key = key_event_id(session, id);

    return write_event_id(execution, &key, known);
}

enum status event_id_detach(struct txn *txn, uint64_t session, struct slice id,
                            bool session_is_gone)
{
    struct slice payload;
    struct key ordered;
    enum status status;

    if (!event_id_ordered_key(session, id, &ordered)) {
        return STATUS_OK;
    }
    status = txn_get(txn, key_slice(&ordered), &payload);
    if (status != STATUS_OK) {
        /* A missing time-ordered record is no error: at an earlier feature level, the id was
         * keyed by its session from the start. */
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    if (!session_is_gone) {
        struct key key = key_event_id(session, id);

        status = txn_put(txn, key_slice(&key), payload);
    }
    return status == STATUS_OK ? txn_delete(txn, key_slice(&ordered)) : status;
}

enum status event_id_purge(struct txn *txn, uint64_t session, uint32_t *budget)
{
    struct key prefix = key_prefix_of_id(KEY_EVENT_ID, session);
    enum status status = STATUS_OK;

    while (*budget > 0 && status == STATUS_OK) {
        struct slice found;
        struct slice payload;
        struct key key;

        status = txn_first(txn, key_slice(&prefix), &found, &payload);
        if (status != STATUS_OK) {
            break;
        }
        CHECK(found.size <= sizeof key.data);     /* No stored key is longer. */
        memcpy(key.data, found.data, found.size); /* Copy: the delete may invalidate @found. */
        key.size = found.size;
        status = txn_delete(txn, key_slice(&key));
        if (status == STATUS_OK) {
            --*budget;
        }
    }
    return status == STATUS_END ? STATUS_OK : status;
}
