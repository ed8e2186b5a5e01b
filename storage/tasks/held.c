/*   held tasks   u64 namespace, then the id of each as wire_put_bytes() writes it; no record if
 * there is none */
#include "storage/tasks/held.h"

#include "base/core/check.h"
#include "base/core/wire.h"
#include "storage/schema/keys.h"

enum status held_read(struct txn *txn, uint64_t epoch, struct held_tasks *held)
{
    struct key key = key_held_tasks(epoch);
    struct wire_reader reader;
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    *held = (struct held_tasks){0};
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    reader = wire_reader_of(payload);
    held->namespace_id = wire_get_u64(&reader);
    held->ids = reader.rest;
    return reader.failed || held->ids.size == 0 ? STATUS_CORRUPT : STATUS_OK;
}

bool held_next(struct slice *walk, struct slice *id)
{
    struct wire_reader reader = wire_reader_of(*walk);

    if (walk->size == 0) {
        return false;
    }
    *id = wire_get_bytes(&reader);
    *walk = reader.rest;
    return !reader.failed;
}

enum status held_add(struct txn *txn, uint64_t epoch, uint64_t namespace_id, struct slice id)
{
    struct key key = key_held_tasks(epoch);
    struct buffer payload = BUFFER_EMPTY;
    struct held_tasks held;
    enum status status = held_read(txn, epoch, &held);

    if (status == STATUS_OK) {
        CHECK(held.namespace_id == 0 || held.namespace_id == namespace_id);
        wire_put_u64(&payload, namespace_id);
        buffer_append_slice(&payload, held.ids);
        wire_put_bytes(&payload, id);
        status = txn_put(txn, key_slice(&key), buffer_slice(&payload));
    }
    buffer_close(&payload);
    return status;
}

enum status held_remove(struct txn *txn, uint64_t epoch, struct slice id)
{
    struct key key = key_held_tasks(epoch);
    struct buffer payload = BUFFER_EMPTY;
    struct held_tasks held;
    struct slice walk;
    struct slice other;
    bool was_there = false;
    enum status status = held_read(txn, epoch, &held);

    if (status != STATUS_OK) {
        return status;
    }
    wire_put_u64(&payload, held.namespace_id);
    walk = held.ids;
    while (held_next(&walk, &other)) {
        if (slice_equals(other, id)) {
            was_there = true;
        } else {
            wire_put_bytes(&payload, other);
        }
    }
    if (!was_there) {
        status = STATUS_CORRUPT;
    } else if (payload.size == sizeof held.namespace_id) {
        status = txn_delete(txn, key_slice(&key));
    } else {
        status = txn_put(txn, key_slice(&key), buffer_slice(&payload));
    }
    buffer_close(&payload);
    return status;
}

const struct held_task *held_find(const struct poll_operation *poll, struct slice id)
{
    for (uint32_t i = 0; i < poll->n_held; i++) {
        if (slice_equals(poll->held[i].id, id)) {
            return &poll->held[i];
        }
    }
    return NULL;
}

bool held_is_completed(const struct poll_operation *poll, struct slice id)
{
    for (uint32_t i = 0; i < poll->n_done; i++) {
        if (slice_equals(poll->done[i].id, id)) {
            return true;
        }
    }
    return false;
}
