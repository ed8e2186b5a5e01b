/* What a request with an Idempotency-Key was answered, for LIMIT_IDEMPOTENCY_MS.
 *
 * Written in the same entry as the effect, so a repetition finds both or neither. The scope of a
 * key is its namespace (id 0 for requests to namespaces themselves). Statuses are those of store.h.
 *
 * A record is stored under its key. Keys that begin with the time are neighbors, so that a flush
 * writes few pages for them, and again when they expire. The hashed key of a token would lose that
 * order. So from FEATURE_LEVEL_ORDERED_KEYS on, a command says the time of the UUID that was
 * hashed, and the record is stored under
 *
 *   u8 1, which begins no key; the time, big-endian; the first 128 bits of the hash
 *
 * A record under the hash alone, from before that level, is still found. A command with a hashed
 * key that does not say a time, not even 0, was made before its node saw that level. It cannot find
 * a new record, so it is refused unless it finds an old one. */
#ifndef HOLDFAST_STORAGE_IDEMPOTENCY_H
#define HOLDFAST_STORAGE_IDEMPOTENCY_H

#include "storage/state/execution.h"

struct idempotency_record {
    uint64_t request_hash[2];
    uint64_t expires_at_ms;
    struct slice result; /* As it is stored; borrowed from the transaction. */
    bool is_counted; /* In answer_bytes of its namespace: kept from FEATURE_LEVEL_COUNTED_ANSWERS
                        on. */
    bool is_packed;  /* The result is (packing.h): from FEATURE_LEVEL_PACKED_ANSWERS on. */
};

/* The record with this payload, from which it borrows. STATUS_CORRUPT, STATUS_UNSUPPORTED. */
MUST_USE enum status idempotency_decode(struct slice payload, struct idempotency_record *record);
void idempotency_encode(const struct idempotency_record *record, struct buffer *payload);

/* STATUS_NOT_FOUND: none, or it has expired at @now_ms. */
MUST_USE enum status idempotency_find(struct txn *txn, uint64_t namespace_id, struct slice key,
                                      uint64_t now_ms, struct idempotency_record *record);

/* Append the encoded result of @record to @result. STATUS_CORRUPT. */
MUST_USE enum status idempotency_result(const struct idempotency_record *record,
                                        struct buffer *result);

/* Where the answer to a command will be. Zeroed at first, and used for one command after another.
 */
struct idempotency_slot {
    uint8_t name[LIMIT_IDEMPOTENCY_KEY_BYTES];
    size_t name_size;
    /* Of a record that is still there though it has expired; else 0. */
    uint64_t old_expires_at_ms;
    uint64_t old_counted_bytes;
    struct buffer result; /* As it will be stored. The owner closes it. */
};

/* Find the answer to @command, which has a key. STATUS_NOT_FOUND: there is none, and @slot is set.
 */
MUST_USE enum status idempotency_look(struct execution *execution, const struct command *command,
                                      struct idempotency_slot *slot,
                                      struct idempotency_record *record);

/* Might @command have an answer that idempotency_look() cannot find? */
bool idempotency_is_outdated(const struct execution *execution, const struct command *command);

/* Put @result, encoded, into @slot. */
void idempotency_fill(const struct execution *execution, struct idempotency_slot *slot,
                      struct slice result);

/* What @slot will count in answer_bytes; before it is filled, the least that it can. */
uint64_t idempotency_slot_bytes(const struct idempotency_slot *slot);

/* Store the filled @slot as the answer to @command. */
MUST_USE enum status idempotency_keep(struct execution *execution, const struct command *command,
                                      const struct idempotency_slot *slot);

/* The record has served its day. *@budget as in noun.h. */
MUST_USE enum status idempotency_expire(struct execution *execution, uint64_t namespace_id,
                                        struct slice key, uint32_t *budget);

/* Does @record, which came from a file, hold the result of a command that succeeded? Any thread.
 * Execution asks this, so an imported answer of a later feature level must need that level. */
bool idempotency_is_readable(const struct idempotency_record *record);

/* Store @record under @name, unless one is stored there. */
MUST_USE enum status idempotency_import(struct execution *execution, struct slice name,
                                        const struct idempotency_record *record, bool *is_new);

#endif
