#include "storage/nouns/idempotency.h"

#include "base/core/limits.h"
#include "base/core/mutation.h"
#include "base/text/grammar.h"
#include "base/text/hex.h"
#include "storage/kv/row_format.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "storage/schema/packing.h"
#include "storage/state/expiry.h"
#include "storage/state/quota_check.h"

#define ORDERED_MARK       1
#define ORDERED_HASH_BYTES 16u

static const struct row_field fields[] = {
    ROW_FIELD(idempotency_record, request_hash[0]),
    ROW_FIELD(idempotency_record, request_hash[1]),
    ROW_FIELD(idempotency_record, expires_at_ms),
    ROW_FIELD(idempotency_record, result),
    ROW_FIELD_SINCE(2, idempotency_record, is_counted),
    ROW_FIELD_SINCE(3, idempotency_record, is_packed),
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

static bool is_valid(const struct idempotency_record *record, uint64_t now_ms)
{
    return !expiry_has_passed(record->expires_at_ms, now_ms) && !MUTATION(keys_forgotten);
}

enum status idempotency_find(struct txn *txn, uint64_t namespace_id, struct slice key,
                             uint64_t now_ms, struct idempotency_record *record)
{
    struct key place = key_idempotency(namespace_id, key);
    struct idempotency_record found;
    enum status status = read_record(txn, &place, &found);

    if (status == STATUS_OK && !is_valid(&found, now_ms)) {
        return STATUS_NOT_FOUND;
    }
    if (status == STATUS_OK) {
        *record = found;
    }
    return status;
}

enum status idempotency_result(const struct idempotency_record *record, struct buffer *result)
{
    if (record->is_packed) {
        return packing_unpack(record->result, result);
    }
    buffer_append_slice(result, record->result);
    return STATUS_OK;
}

static uint64_t counted_bytes(struct slice key, const struct idempotency_record *record)
{
    return record->is_counted ? quota_answer_bytes(key, record->result.size) : 0;
}

static struct slice name_of(const struct idempotency_slot *slot)
{
    return slice_of(slot->name, slot->name_size);
}

static void name_slot(const struct command *command, struct idempotency_slot *slot)
{
    struct slice key = command->idempotency_key;
    uint8_t *at = slot->name;

    if (command->key_time_ms == 0) {
        memcpy(at, key.data, key.size);
        slot->name_size = key.size;
        return;
    }
    *at++ = ORDERED_MARK;
    for (unsigned i = COMMAND_KEY_TIME_BYTES; i > 0; i--) {
        *at++ = (uint8_t)(command->key_time_ms >> 8 * (i - 1));
    }
    for (size_t i = 0; i < ORDERED_HASH_BYTES; i++) { /* command_decode() has checked the digits. */
        *at++ = (uint8_t)(hex_digit(key.data[2 * i]) * 16 + hex_digit(key.data[2 * i + 1]));
    }
    slot->name_size = (size_t)(at - slot->name);
}

enum status idempotency_look(struct execution *execution, const struct command *command,
                             struct idempotency_slot *slot, struct idempotency_record *record)
{
    struct key place;
    enum status status;

    name_slot(command, slot);
    buffer_clear(&slot->result);
    place = key_idempotency(execution->ns.id, name_of(slot));
    status = read_record(execution->txn, &place, record);
    if (status == STATUS_NOT_FOUND) {
        *record = (struct idempotency_record){0};
    } else if (status != STATUS_OK || is_valid(record, execution->now_ms)) {
        return status;
    }
    slot->old_expires_at_ms = record->expires_at_ms;
    slot->old_counted_bytes = counted_bytes(name_of(slot), record);
    if (command->key_time_ms == 0) {
        return STATUS_NOT_FOUND;
    }
    return idempotency_find(execution->txn, execution->ns.id, command->idempotency_key,
                            execution->now_ms, record);
}

bool idempotency_is_outdated(const struct execution *execution, const struct command *command)
{
    return execution->feature_level >= FEATURE_LEVEL_ORDERED_KEYS && !command->has_key_time &&
           grammar_is_hashed_key(command->idempotency_key);
}

static bool packs(const struct execution *execution)
{
    return execution->feature_level >= FEATURE_LEVEL_PACKED_ANSWERS;
}

void idempotency_fill(const struct execution *execution, struct idempotency_slot *slot,
                      struct slice result)
{
    if (packs(execution)) {
        packing_pack(result, &slot->result);
    } else {
        buffer_append_slice(&slot->result, result);
    }
}

uint64_t idempotency_slot_bytes(const struct idempotency_slot *slot)
{
    return quota_answer_bytes(name_of(slot), slot->result.size);
}

enum status idempotency_keep(struct execution *execution, const struct command *command,
                             const struct idempotency_slot *slot)
{
    struct slice name = name_of(slot);
    struct key place = key_idempotency(execution->ns.id, name);
    struct idempotency_record record = {
        .request_hash = {command->request_hash[0], command->request_hash[1]},
        .expires_at_ms = execution->now_ms + LIMIT_IDEMPOTENCY_MS,
        .result = buffer_slice(&slot->result),
        .is_counted =
            execution->ns.id != 0 && execution->feature_level >= FEATURE_LEVEL_COUNTED_ANSWERS,
        .is_packed = packs(execution),
    };
    struct buffer *payload = &execution->scratch;
    struct key due;
    enum status status;

    if (MUTATION(record_depends_on_node)) {
        record.expires_at_ms += (uintptr_t)execution >> 12 & 7;
    }
    execution->counters.answer_bytes += counted_bytes(name, &record) - slot->old_counted_bytes;
    buffer_clear(payload);
    row_encode(&format, &record, payload);
    if (slot->old_expires_at_ms == 0) {
        due = key_due(record.expires_at_ms, DUE_IDEMPOTENCY, execution->ns.id, name);
        txn_add(execution->txn, key_slice(&due), slice_of(NULL, 0));
        txn_add(execution->txn, key_slice(&place), buffer_slice(payload));
        return STATUS_OK;
    }
    status = expiry_set(execution->txn, DUE_IDEMPOTENCY, execution->ns.id, name,
                        slot->old_expires_at_ms, record.expires_at_ms);
    return status == STATUS_OK ? txn_put(execution->txn, key_slice(&place), buffer_slice(payload))
                               : status;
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

enum status idempotency_decode(struct slice payload, struct idempotency_record *record)
{
    return row_decode(&format, payload, record);
}

void idempotency_encode(const struct idempotency_record *record, struct buffer *payload)
{
    row_encode(&format, record, payload);
}

/* --- Imported answers --- */

/* Only what succeeded is remembered. */
static bool is_success(struct slice encoded)
{
    struct operation_result operation;
    struct result result;

    if (encoded.size > LIMIT_RECORD_BYTES || result_decode(encoded, &result) != STATUS_OK) {
        return false;
    }
    while (result_next(&result.operations, &operation)) {
        if (result_is_refusal(&operation)) {
            return false;
        }
    }
    return result.n_operations > 0;
}

bool idempotency_is_readable(const struct idempotency_record *record)
{
    struct buffer result = BUFFER_EMPTY;
    bool is_readable =
        idempotency_result(record, &result) == STATUS_OK && is_success(buffer_slice(&result));

    buffer_close(&result);
    return is_readable;
}

enum status idempotency_import(struct execution *execution, struct slice name,
                               const struct idempotency_record *record, bool *is_new)
{
    struct key place = key_idempotency(execution->ns.id, name);
    struct idempotency_record old;
    enum status status = read_record(execution->txn, &place, &old);

    *is_new = status == STATUS_NOT_FOUND;
    if (!*is_new) {
        return status;
    }
    execution->counters.answer_bytes += counted_bytes(name, record);
    buffer_clear(&execution->scratch);
    row_encode(&format, record, &execution->scratch);
    txn_add(execution->txn, key_slice(&place), buffer_slice(&execution->scratch));
    return expiry_set(execution->txn, DUE_IDEMPOTENCY, execution->ns.id, name, 0,
                      record->expires_at_ms);
}
