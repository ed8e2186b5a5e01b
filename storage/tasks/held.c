/* Record format: u64 namespace id, then each task id as written by wire_put_bytes(). An empty
 * list has no record. */
#include "storage/tasks/held.h"

#include <string.h>

#include "base/core/check.h"
#include "base/core/mutation.h"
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

/* Generated ids share a prefix, so comparing the last byte first rejects most mismatches
 * quickly. */
static bool is_same_id(struct slice a, struct slice b)
{
    return a.size == b.size && (a.size == 0 || a.data[a.size - 1] == b.data[b.size - 1]) &&
           slice_equals(a, b);
}

/* --- The working copy of a list --- */

static struct slice ids_of(const struct held_copy *copy)
{
    return slice_from(buffer_slice(&copy->ids), copy->start);
}

static void discard_copy(struct held_copy *copy)
{
    copy->epoch = 0;
    copy->start = 0;
    buffer_clear(&copy->ids);
}

static enum status save_copy(struct execution *execution)
{
    struct held_copy *copy = &execution->held;
    struct buffer payload = BUFFER_EMPTY;
    enum status status = STATUS_OK;
    struct key key;

    if (copy->epoch == 0) {
        return STATUS_OK;
    }
    key = key_held_tasks(copy->epoch);
    if (ids_of(copy).size > 0) {
        wire_put_u64(&payload, copy->namespace_id);
        buffer_append_slice(&payload, ids_of(copy));
        status = txn_put(execution->txn, key_slice(&key), buffer_slice(&payload));
        buffer_close(&payload);
    } else if (copy->is_stored) {
        status = txn_delete(execution->txn, key_slice(&key));
    }
    discard_copy(copy);
    return status;
}

/* Load the list of @epoch into the working copy, after saving any other list that it holds. */
static enum status load_copy(struct execution *execution, uint64_t epoch)
{
    struct held_copy *copy = &execution->held;
    struct held_tasks held;
    enum status status;

    if (copy->epoch == epoch) {
        return STATUS_OK;
    }
    status = save_copy(execution);
    if (status == STATUS_OK) {
        status = held_read(execution->txn, epoch, &held);
    }
    if (status == STATUS_OK) {
        copy->epoch = epoch;
        copy->namespace_id = held.namespace_id;
        copy->is_stored = held.ids.size > 0;
        buffer_append_slice(&copy->ids, held.ids);
    }
    return status;
}

static enum status end_change(struct execution *execution)
{
    return execution->held.is_in_command ? STATUS_OK : save_copy(execution);
}

void held_begin_command(struct execution *execution)
{
    execution->held.is_in_command = true;
}

enum status held_end_command(struct execution *execution, bool is_accepted)
{
    execution->held.is_in_command = false;
    if (is_accepted) {
        return save_copy(execution);
    }
    if (MUTATION(refused_held_list_kept)) {
        return STATUS_OK;
    }
    discard_copy(&execution->held);
    return STATUS_OK;
}

enum status held_read_latest(struct execution *execution, uint64_t epoch, struct held_tasks *held)
{
    const enum status status = execution->held.epoch == epoch ? save_copy(execution) : STATUS_OK;

    *held = (struct held_tasks){0};
    return status == STATUS_OK ? held_read(execution->txn, epoch, held) : status;
}

enum status held_add(struct execution *execution, uint64_t epoch, uint64_t namespace_id,
                     struct slice id)
{
    struct held_copy *copy = &execution->held;
    const enum status status = load_copy(execution, epoch);

    if (status != STATUS_OK) {
        return status;
    }
    CHECK(ids_of(copy).size == 0 || copy->namespace_id == namespace_id);
    copy->namespace_id = namespace_id;
    wire_put_bytes(&copy->ids, id);
    return end_change(execution);
}

enum status held_remove(struct execution *execution, uint64_t epoch, struct slice id)
{
    struct held_copy *copy = &execution->held;
    const enum status status = load_copy(execution, epoch);
    const struct slice ids = ids_of(copy);
    struct slice walk = ids;
    struct slice other;

    if (status != STATUS_OK) {
        return status;
    }
    for (size_t offset = 0; held_next(&walk, &other); offset = ids.size - walk.size) {
        if (is_same_id(other, id)) {
            const size_t gap = ids.size - walk.size - offset;

            /* Close the gap by shifting the preceding ids. There are usually few, because tasks
             * tend to finish in order. */
            memmove(copy->ids.data + copy->start + gap, ids.data, offset);
            copy->start += gap;
            return end_change(execution);
        }
    }
    discard_copy(copy);
    return STATUS_CORRUPT;
}

/* --- Polls --- */

const struct held_task *held_find(const struct poll_operation *poll, struct slice id,
                                  uint32_t *next)
{
    for (uint32_t n = 0, i = *next; n < poll->n_held; n++, i++) {
        i = i < poll->n_held ? i : 0;
        if (is_same_id(poll->held[i].id, id)) {
            *next = i + 1;
            return &poll->held[i];
        }
    }
    return NULL;
}

bool held_is_completed(const struct poll_operation *poll, struct slice id)
{
    for (uint32_t i = 0; i < poll->n_done; i++) {
        if (is_same_id(poll->done[i].id, id)) {
            return true;
        }
    }
    return false;
}
