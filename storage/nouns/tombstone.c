#include "storage/nouns/tombstone.h"

#include <xxhash.h>

#include "base/core/limits.h"
#include "storage/kv/row_format.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "storage/state/expiry.h"

struct tombstone {
    uint64_t deleted_at_ms;
    /* Hash of the session's user id; 0 if unknown. The id itself must not survive an erasure. */
    uint64_t user_hash;
    struct slice deleted_by;
};

static const struct row_field tombstone_fields[] = {
    ROW_FIELD(tombstone, deleted_at_ms),
    ROW_FIELD_SINCE(2, tombstone, user_hash),
    ROW_FIELD_SINCE(3, tombstone, deleted_by),
};
static const struct row_format tombstone_format = ROW_FORMAT(tombstone_fields);

static uint64_t hash_user(struct slice user_id)
{
    return XXH3_64bits(user_id.data, user_id.size) | 1;
}

/* Read the tombstone of session @id. Returns STATUS_NOT_FOUND if it is missing or has expired. */
static enum status find_tombstone(struct txn *txn, uint64_t namespace_id, struct slice id,
                                  uint64_t now_ms, struct tombstone *tombstone)
{
    struct key key = key_tombstone(namespace_id, id);
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    if (status == STATUS_OK) {
        status = row_decode(&tombstone_format, payload, tombstone);
    }
    if (status != STATUS_OK) {
        return status;
    }
    return tombstone->deleted_at_ms + LIMIT_TOMBSTONE_MS <= now_ms ? STATUS_NOT_FOUND : STATUS_OK;
}

enum status tombstone_find_own(struct txn *txn, uint64_t namespace_id, struct slice id,
                               struct slice user_id, uint64_t now_ms)
{
    struct tombstone tombstone;
    enum status status = find_tombstone(txn, namespace_id, id, now_ms, &tombstone);

    if (status != STATUS_OK) {
        return status;
    }
    return tombstone.user_hash == 0 || tombstone.user_hash == hash_user(user_id) ? STATUS_OK
                                                                                 : STATUS_NOT_FOUND;
}

enum status tombstone_find(struct txn *txn, uint64_t namespace_id, struct slice id, uint64_t now_ms,
                           struct session_deletion *deletion)
{
    struct tombstone tombstone;
    enum status status = find_tombstone(txn, namespace_id, id, now_ms, &tombstone);

    if (status != STATUS_OK) {
        return status;
    }
    *deletion = (struct session_deletion){0};
    if (tombstone.user_hash != 0) {
        *deletion = (struct session_deletion){tombstone.deleted_at_ms, tombstone.deleted_by};
    }
    return STATUS_OK;
}

enum status tombstone_write(struct execution *execution,
                            const struct import_deleted_session *deleted)
{
    const struct tombstone tombstone = {deleted->deleted_at_ms, deleted->user_hash,
                                        deleted->deleted_by};
    struct key key = key_tombstone(execution->ns.id, deleted->id);
    enum status status;

    buffer_clear(&execution->row);
    row_encode(&tombstone_format, &tombstone, &execution->row);
    status = txn_put(execution->txn, key_slice(&key), buffer_slice(&execution->row));
    if (status != STATUS_OK) {
        return status;
    }
    return expiry_set(execution->txn, DUE_TOMBSTONE, execution->ns.id, deleted->id, 0,
                      deleted->deleted_at_ms + LIMIT_TOMBSTONE_MS);
}

enum status tombstone_put(struct execution *execution, struct slice id, struct slice user_id,
                          struct slice by)
{
    const struct import_deleted_session deleted = {
        .id = id,
        .deleted_at_ms = execution->now_ms,
        .user_hash =
            execution->feature_level >= FEATURE_LEVEL_USER_PRIVACY ? hash_user(user_id) : 0,
        .deleted_by = execution->feature_level >= FEATURE_LEVEL_DELETED_BY ? by : slice_of(NULL, 0),
    };

    return tombstone_write(execution, &deleted);
}

enum status tombstone_remove(struct execution *execution, struct slice id)
{
    struct key key = key_tombstone(execution->ns.id, id);
    struct tombstone tombstone;
    enum status status =
        find_tombstone(execution->txn, execution->ns.id, id, execution->now_ms, &tombstone);

    if (status == STATUS_OK) {
        status = expiry_set(execution->txn, DUE_TOMBSTONE, execution->ns.id, id,
                            tombstone.deleted_at_ms + LIMIT_TOMBSTONE_MS, 0);
    }
    return status == STATUS_OK ? txn_delete(execution->txn, key_slice(&key)) : status;
}

enum status tombstone_decode(struct slice key, struct slice payload,
                             struct import_deleted_session *deleted)
{
    struct tombstone tombstone;
    uint64_t namespace_id;
    struct slice id;
    enum status status = key_parse_id_name(key, KEY_TOMBSTONE, &namespace_id, &id)
                             ? row_decode(&tombstone_format, payload, &tombstone)
                             : STATUS_CORRUPT;

    if (status == STATUS_OK) {
        *deleted = (struct import_deleted_session){.id = id,
                                                   .deleted_at_ms = tombstone.deleted_at_ms,
                                                   .user_hash = tombstone.user_hash,
                                                   .deleted_by = tombstone.deleted_by};
    }
    return status;
}
