#include "storage/state/item_record.h"

#include "base/core/wire.h"
#include "storage/json/document.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"

#define VERSION_ROW   1 /* The record is an encoded item_row. */
#define VERSION_SHORT 2

/* These flags are stored: never change their values. */
#define FLAG_BYTES   1u /* The content is CONTENT_BYTES, not JSON. */
#define FLAG_TYPE    2u /* The content type is not the default, so it is stored. */
#define FLAG_USER    4u
#define FLAG_EXPIRES 8u
#define FLAGS        (FLAG_BYTES | FLAG_TYPE | FLAG_USER | FLAG_EXPIRES)

static struct slice usual_type(enum content_kind content)
{
    return slice_of_string(content == CONTENT_JSON ? CONTENT_JSON_TYPE : CONTENT_BYTES_TYPE);
}

static uint8_t flags_of(const struct item_row *row)
{
    uint8_t flags = 0;

    flags |= row->content == CONTENT_BYTES ? FLAG_BYTES : 0;
    flags |= slice_equals(row->content_type, usual_type(row->content)) ? 0 : FLAG_TYPE;
    flags |= row->user_id.size > 0 ? FLAG_USER : 0;
    flags |= row->ttl_ms != 0 || row->expires_at_ms != 0 ? FLAG_EXPIRES : 0;
    return flags;
}

void item_record_encode(const struct item_row *row, unsigned feature_level, struct buffer *payload)
{
    uint8_t flags = flags_of(row);

    if (feature_level < FEATURE_LEVEL_SHORT_ITEMS) {
        item_row_encode(row, payload);
        return;
    }
    wire_put_u8(payload, VERSION_SHORT);
    wire_put_u8(payload, flags);
    wire_put_varint(payload, row->revision);
    wire_put_varint(payload, row->created_at_ms);
    wire_put_varint(payload, row->updated_at_ms - row->created_at_ms);
    if ((flags & FLAG_TYPE) != 0) {
        wire_put_short_bytes(payload, row->content_type);
    }
    if ((flags & FLAG_USER) != 0) {
        wire_put_short_bytes(payload, row->user_id);
    }
    if ((flags & FLAG_EXPIRES) != 0) {
        wire_put_varint(payload, row->ttl_ms);
        wire_put_varint(payload, row->expires_at_ms);
    }
    buffer_append_slice(payload, row->value);
}

static enum status decode_short(struct wire_reader *reader, struct item_row *row)
{
    uint8_t flags = wire_get_u8(reader);

    if ((flags & ~FLAGS) != 0) {
        return STATUS_CORRUPT;
    }
    row->content = (flags & FLAG_BYTES) != 0 ? CONTENT_BYTES : CONTENT_JSON;
    row->revision = wire_get_varint(reader);
    row->created_at_ms = wire_get_varint(reader);
    row->updated_at_ms = row->created_at_ms + wire_get_varint(reader);
    row->content_type =
        (flags & FLAG_TYPE) != 0 ? wire_get_short_bytes(reader) : usual_type(row->content);
    if ((flags & FLAG_USER) != 0) {
        row->user_id = wire_get_short_bytes(reader);
    }
    if ((flags & FLAG_EXPIRES) != 0) {
        row->ttl_ms = wire_get_varint(reader);
        row->expires_at_ms = wire_get_varint(reader);
    }
    row->value = reader->rest;
    row->size_bytes = row->value.size;
    return reader->failed ? STATUS_CORRUPT : STATUS_OK;
}

enum status item_record_decode(struct slice key, struct slice payload, struct item_row *row)
{
    struct wire_reader reader = wire_reader_of(payload);
    uint8_t version = wire_get_u8(&reader);
    uint64_t namespace_id;

    if (version == VERSION_ROW) {
        return item_row_decode(payload, row);
    }
    if (version > VERSION_SHORT) {
        return STATUS_UNSUPPORTED;
    }
    *row = (struct item_row){.size_bytes = 0};
    if (version != VERSION_SHORT || !key_parse_id_name(key, KEY_ITEM, &namespace_id, &row->key)) {
        return STATUS_CORRUPT;
    }
    return decode_short(&reader, row);
}

enum status item_read(struct txn *txn, uint64_t namespace_id, struct slice key,
                      struct item_row *row)
{
    struct key place = key_item(namespace_id, key);
    struct slice payload;
    struct item_row decoded;
    enum status status = txn_get(txn, key_slice(&place), &payload);

    if (status == STATUS_OK) {
        status = item_record_decode(key_slice(&place), payload, &decoded);
        /* Use the caller's key: the decoded one may point into @place, a local variable. */
        decoded.key = key;
    }
    if (status == STATUS_OK) {
        *row = decoded;
    }
    return status;
}

bool item_record_was_json(struct slice value)
{
    json_t *tree;

    if (value.size == 0 || value.size > FEATURE_FIRST_ITEM_BYTES ||
        document_parse(value, &tree, NULL) != STATUS_OK) {
        return false;
    }
    json_decref(tree);
    return true;
}
