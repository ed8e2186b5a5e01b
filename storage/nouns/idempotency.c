#include "storage/nouns/idempotency.h"

#include "base/core/limits.h"
#include "base/core/mutation.h"
#include "storage/kv/row_format.h"
#include "storage/schema/keys.h"
#include "storage/state/expiry.h"
#include "storage/state/quota_check.h"

static const struct row_field fields[] = {
    ROW_FIELD(idempotency_record, request_hash[0]),
    ROW_FIELD(idempotency_record, request_hash[1]),
    ROW_FIELD(idempotency_record, expires_at_ms),
    ROW_FIELD(idempotency_record, result),
    ROW_FIELD_SINCE(2, idempotency_record, is_counted),
};
static const struct row_format format = ROW_FORMAT(fields);

/* As stored, expired or not. */
static enum status read_record(struct txn *txn, const struct key *key,
                               struct idempotency_record *record)
{
    struct slice payload;
    enum status status = txn_get(txn, key_slice(key), &payload);

    return status == STATUS_OK ? row_decode(&format, payload, record) : status;
}

enum status idempotency_find(struct txn *txn, uint64_t namespace_id, struct slice key,
                             uint64_t now_ms, struct idempotency_record *record)
{
    struct key place = key_idempotency(namespace_id, key);
    struct idempotency_record found;
    enum status status = read_record(txn, &place, &found);

    if (status == STATUS_OK && expiry_has_passed(found.expires_at_ms, now_ms)) {
        return STATUS_NOT_FOUND;
    }
    if (MUTATION(keys_forgotten)) {
        return STATUS_NOT_FOUND;
    }
    if (status == STATUS_OK) {
        *record = found;
    }
    return status;
}

static uint64_t counted_bytes(struct slice key, const struct idempotency_record *record)
{
    return record->is_counted ? quota_answer_bytes(key, record->result.size) : 0;
}

enum status idempotency_keep(struct execution *execution, const struct command *command,
                             struct slice result)
{
    struct slice name = command->idempotency_key;
    struct key place = key_idempotency(execution->ns.id, name);
    struct idempotency_record record = {
        .request_hash = {command->request_hash[0], command->request_hash[1]},
        .expires_at_ms = execution->now_ms + LIMIT_IDEMPOTENCY_MS,
        .result = result,
        .is_counted = execution->ns.id != 0 && execution->feature_level >= QUOTA_ANSWERS_LEVEL,
    };
    struct buffer *payload = &execution->scratch;
    struct idempotency_record old;
    enum status status = read_record(execution->txn, &place, &old);

    if (MUTATION(record_depends_on_node)) {
        record.expires_at_ms += (uintptr_t)execution >> 12 & 7;
    }
    if (status == STATUS_NOT_FOUND) {
        old = (struct idempotency_record){0};
    } else if (status != STATUS_OK) {
        return status;
    }
    status = expiry_set(execution->txn, DUE_IDEMPOTENCY, execution->ns.id, name, old.expires_at_ms,
                        record.expires_at_ms);
    if (status != STATUS_OK) {
        return status;
    }
    execution->counters.answer_bytes += counted_bytes(name, &record) - counted_bytes(name, &old);
    buffer_clear(payload);
    row_encode(&format, &record, payload);
    return txn_put(execution->txn, key_slice(&place), buffer_slice(payload));
}

/* A namespace that was deleted has no counters any more. */
static enum status uncount(struct execution *execution, uint64_t namespace_id, uint64_t bytes)
{
    enum status status = execution_enter_id(execution, namespace_id);

    if (status == STATUS_OK) {
        execution->counters.answer_bytes -= bytes;
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status idempotency_expire(struct execution *execution, uint64_t namespace_id, struct slice key,
                               uint32_t *budget)
{
    struct key place = key_idempotency(namespace_id, key);
    struct idempotency_record record;
    enum status status = read_record(execution->txn, &place, &record);

    *budget -= *budget > 0 ? 1 : 0;
    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK;
    }
    if (status != STATUS_OK || !expiry_has_passed(record.expires_at_ms, execution->now_ms)) {
        return status;
    }
    if (record.is_counted) {
        status = uncount(execution, namespace_id, counted_bytes(key, &record));
    }
    if (status == STATUS_OK) {
        status = txn_delete(execution->txn, key_slice(&place));
    }
    if (status != STATUS_OK) {
        return status;
    }
    return expiry_set(execution->txn, DUE_IDEMPOTENCY, namespace_id, key, record.expires_at_ms, 0);
}
