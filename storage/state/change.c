#include "storage/state/change.h"

#include "base/core/limits.h"
#include "base/core/mutation.h"
#include "base/core/wire.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "storage/schema/origin.h"

#define CHANGE_VERSION 1
#define JUMP_VERSION   1
#define HEADER_BYTES   13u /* The version, the time and the number of changes. */
#define TRIM_DELAY_MS  10000u

void execution_note_change(struct execution *execution, enum change_resource resource,
                           enum change_action action, struct slice name, struct slice agent_id,
                           struct slice user_id)
{
    struct buffer *changes = &execution->changes;

    wire_put_u8(changes, (uint8_t)resource);
    wire_put_u8(changes, (uint8_t)action);
    wire_put_u64(changes, resource == RESOURCE_NAMESPACE ? 0 : execution->ns.id);
    wire_put_bytes(changes, name);
    wire_put_bytes(changes, agent_id);
    wire_put_bytes(changes, user_id);
    execution->n_changes++;
    execution->work_bytes += EXECUTION_CHANGE_BYTES;
    execution->took_revision = true;
    if (MUTATION(revision_not_taken)) {
        execution->took_revision = false;
    }
}

static enum status decode_set(struct slice key, struct slice payload, struct change_set *set)
{
    struct wire_reader reader = wire_reader_of(payload);
    struct change_set decoded;
    struct change change;
    struct slice walk;
    uint8_t version = wire_get_u8(&reader);
    uint32_t n = 0;

    if (version > CHANGE_VERSION) {
        return STATUS_UNSUPPORTED;
    }
    decoded.time_ms = wire_get_u64(&reader);
    decoded.n_changes = wire_get_u32(&reader);
    decoded.changes = reader.rest;
    if (version != CHANGE_VERSION || reader.failed ||
        !key_parse_id(key, KEY_CHANGE, &decoded.revision)) {
        return STATUS_CORRUPT;
    }
    walk = decoded.changes;
    while (change_next(&walk, &change)) {
        n++;
    }
    if (walk.size > 0 || n != decoded.n_changes) {
        return STATUS_CORRUPT;
    }
    *set = decoded;
    return STATUS_OK;
}

bool change_next(struct slice *walk, struct change *change)
{
    struct wire_reader reader = wire_reader_of(*walk);
    uint8_t resource = wire_get_u8(&reader);
    uint8_t action = wire_get_u8(&reader);
    struct change next = {.namespace_id = wire_get_u64(&reader)};

    next.name = wire_get_bytes(&reader);
    next.agent_id = wire_get_bytes(&reader);
    next.user_id = wire_get_bytes(&reader);
    if (reader.failed || resource > RESOURCE_SCHEDULE || action > CHANGE_IMPORT) {
        return false;
    }
    next.resource = (enum change_resource)resource;
    next.action = (enum change_action)action;
    *change = next;
    *walk = reader.rest;
    return true;
}

bool change_set_fits(const struct execution *execution)
{
    return HEADER_BYTES + execution->changes.size <= LIMIT_RECORD_BYTES;
}

bool change_set_is_half_full(const struct execution *execution)
{
    return execution->feature_level >= FEATURE_LEVEL_CHANGE_LIMIT &&
           execution->changes.size > LIMIT_RECORD_BYTES / 2;
}

/* --- Jumps --- */

/* The revisions from @first_skipped up to the one before @next do not exist. */
struct jump {
    uint64_t first_skipped;
    uint64_t next;
};

void execution_jump(struct execution *execution)
{
    uint64_t revision = origin_time_steps(execution->now_ms);

    if (revision > execution->revision) {
        execution->first_skipped = execution->revision;
        execution->revision = revision;
    }
}

static void add_jump(struct execution *execution)
{
    struct buffer *record = &execution->scratch;
    struct key key = key_jump(execution->first_skipped);

    buffer_clear(record);
    wire_put_u8(record, JUMP_VERSION);
    wire_put_u64(record, execution->revision);
    txn_add(execution->txn, key_slice(&key), buffer_slice(record));
    execution->drop_until = 0;
}

static enum status decode_jump(struct slice key, struct slice payload, struct jump *jump)
{
    struct wire_reader reader = wire_reader_of(payload);
    uint8_t version = wire_get_u8(&reader);

    if (version > JUMP_VERSION) {
        return STATUS_UNSUPPORTED;
    }
    jump->next = wire_get_u64(&reader);
    if (version != JUMP_VERSION || !key_parse_id(key, KEY_JUMP, &jump->first_skipped) ||
        jump->next <= jump->first_skipped) {
        return STATUS_CORRUPT;
    }
    return wire_done(&reader);
}

/* The newest jump that began to skip before @revision. STATUS_END if there is none. */
static enum status jump_before(struct txn *txn, uint64_t revision, struct jump *jump)
{
    struct key prefix = key_prefix(KEY_JUMP);
    struct key key = key_jump(revision);
    struct cursor *cursor;
    struct slice payload;
    struct slice found;
    enum status status = cursor_open(txn, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    cursor_limit(cursor, key_slice(&prefix));
    status = cursor_seek_before(cursor, key_slice(&key), &found, &payload);
    if (status == STATUS_OK) {
        status = slice_starts_with(found, key_slice(&prefix)) ? decode_jump(found, payload, jump)
                                                              : STATUS_END;
    }
    cursor_close(cursor);
    return status;
}

enum status change_distance(struct txn *txn, uint64_t seen, uint64_t newest, uint64_t *distance)
{
    struct jump jump = {.first_skipped = newest};
    enum status status = STATUS_OK;

    *distance = newest > seen ? newest - seen : 0;
    while (*distance > 1) {
        status = jump_before(txn, jump.first_skipped, &jump);
        if (status != STATUS_OK || jump.first_skipped <= seen || jump.next > newest) {
            break;
        }
        *distance -= jump.next - jump.first_skipped;
    }
    return status == STATUS_END ? STATUS_OK : status;
}

/* Remove the jumps to the revisions up to @revision. */
static enum status trim_jumps(struct txn *txn, uint64_t revision)
{
    struct key prefix = key_prefix(KEY_JUMP);
    enum status status = STATUS_OK;

    while (status == STATUS_OK) {
        struct slice payload;
        struct slice found;
        struct jump jump;
        struct key key;

        status = txn_first(txn, key_slice(&prefix), &found, &payload);
        status = status == STATUS_OK ? decode_jump(found, payload, &jump) : status;
        if (status != STATUS_OK || jump.next > revision) {
            break;
        }
        key = key_jump(jump.first_skipped);
        status = txn_delete(txn, key_slice(&key));
    }
    return status == STATUS_END ? STATUS_OK : status;
}

/* --- The log --- */

/* Count back LIMIT_CHANGES records. The distance stays the same until the record that is dropped
 * reaches a jump, or another jump is made. */
static enum status find_drop_distance(struct execution *execution)
{
    uint64_t first_skipped = 0; /* Of the oldest jump that was passed. */
    uint64_t distance = LIMIT_CHANGES;
    struct jump jump;
    enum status status = jump_before(execution->txn, execution->revision, &jump);

    while (status == STATUS_OK && execution->revision - jump.next < distance) {
        distance += jump.next - jump.first_skipped;
        first_skipped = jump.first_skipped;
        status = jump_before(execution->txn, first_skipped, &jump);
    }
    execution->drop_distance = distance;
    execution->drop_until = first_skipped == 0 ? UINT64_MAX : first_skipped + distance;
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status drop_oldest(struct execution *execution)
{
    struct key key;
    enum status status =
        execution->revision < execution->drop_until ? STATUS_OK : find_drop_distance(execution);

    if (status != STATUS_OK || execution->revision <= execution->drop_distance) {
        return status;
    }
    key = key_change(execution->revision - execution->drop_distance);
    status = txn_delete(execution->txn, key_slice(&key));
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status change_append(struct execution *execution)
{
    struct buffer *record = &execution->scratch;
    struct key key = key_change(execution->revision);

    if (execution->first_skipped != 0) {
        add_jump(execution);
    }
    buffer_clear(record);
    wire_put_u8(record, CHANGE_VERSION);
    wire_put_u64(record, execution->now_ms);
    wire_put_u32(record, execution->n_changes);
    buffer_append_slice(record, buffer_slice(&execution->changes));
    txn_add(execution->txn, key_slice(&key), buffer_slice(record));
    return drop_oldest(execution);
}

static enum status read_set(struct txn *txn, uint64_t revision, struct change_set *set)
{
    struct key key = key_change(revision);
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    return status == STATUS_OK ? decode_set(key_slice(&key), payload, set) : status;
}

enum status change_read(struct txn *txn, uint64_t revision, struct change_set *set)
{
    struct slice payload;
    struct jump jump;
    struct key key;
    enum status status = read_set(txn, revision, set);

    if (status != STATUS_NOT_FOUND) {
        return status;
    }
    key = key_jump(revision);
    status = txn_get(txn, key_slice(&key), &payload);
    status = status == STATUS_OK ? decode_jump(key_slice(&key), payload, &jump) : status;
    return status == STATUS_OK ? read_set(txn, jump.next, set) : status;
}

bool change_catch_up(struct txn *txn, uint64_t *seen, uint64_t newest, uint64_t most, change_cb cb,
                     void *data)
{
    uint64_t distance = newest - *seen;
    bool is_whole = distance <= most ||
                    (*seen < newest && change_distance(txn, *seen, newest, &distance) == STATUS_OK &&
                     distance <= most);
    struct change_set set;
    struct change change;

    while (is_whole && *seen < newest) {
        is_whole = change_read(txn, *seen + 1, &set) == STATUS_OK;
        while (is_whole && change_next(&set.changes, &change)) {
            cb(data, &change);
        }
        *seen = is_whole ? set.revision : newest;
    }
    *seen = newest;
    return is_whole;
}

enum status change_oldest(struct txn *txn, struct change_set *set)
{
    struct key prefix = key_prefix(KEY_CHANGE);
    struct slice payload;
    struct slice found;
    enum status status = txn_first(txn, key_slice(&prefix), &found, &payload);

    return status == STATUS_OK ? decode_set(found, payload, set) : status;
}

uint64_t change_due_ms(uint64_t time_ms)
{
    return time_ms + LIMIT_CHANGES_MS + TRIM_DELAY_MS;
}

enum status change_trim(struct txn *txn, uint64_t now_ms, uint32_t *budget)
{
    uint64_t trimmed = 0;
    struct change_set oldest;
    struct key key;
    enum status status = STATUS_OK;

    while (*budget > 0) {
        status = change_oldest(txn, &oldest);
        if (status != STATUS_OK || oldest.time_ms + LIMIT_CHANGES_MS > now_ms) {
            break;
        }
        key = key_change(oldest.revision);
        status = txn_delete(txn, key_slice(&key));
        if (status != STATUS_OK) {
            return status;
        }
        trimmed = oldest.revision;
        *budget -= 1;
    }
    if (status != STATUS_OK && status != STATUS_END) {
        return status;
    }
    return trimmed == 0 ? STATUS_OK : trim_jumps(txn, trimmed);
}
