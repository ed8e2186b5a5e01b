/* An erasure runs as follows:
 * 1. The request writes an erasure record and an entry in the purge queue.
 * 2. Each maintenance step continues the scan for the user's records. Tasks and sessions are found
 *    through indexes; schedules and items have none, so all of them are read.
 *    A session's tasks that have no user are deleted before the session.
 * 3. The events and items of deleted sessions and the steps of deleted tasks get their own purge
 *    entries, which maintenance handles first. So when erasure_purge() is next called after the
 *    scan, they are gone, and it marks the erasure as finished. */
#include "storage/nouns/erasure.h"

#include <inttypes.h>
#include <stdio.h>
#include <xxhash.h>

#include "base/core/check.h"
#include "storage/nouns/item.h"
#include "storage/nouns/operations.h"
#include "storage/nouns/session.h"
#include "storage/schema/feature.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "storage/state/import_progress.h"
#include "storage/state/item_record.h"
#include "storage/state/view_walk.h"
#include "storage/tasks/lifecycle.h"
#include "storage/tasks/schedule.h"
#include "storage/tasks/session_tasks.h"

/* A maintenance step has a budget of records. Reading a schedule or an item counts as
 * 1/LOOKS_PER_RECORD of a record, and that much again for each LOOK_BYTES of its size. */
#define LOOKS_PER_RECORD 4u
#define LOOK_BYTES       8192u

#define ID_TEXT_BYTES 24

static struct slice id_text(uint64_t id, char text[ID_TEXT_BYTES])
{
    return slice_of(text, (size_t)snprintf(text, ID_TEXT_BYTES, "%" PRIu64, id));
}

static struct key key_of(uint64_t namespace_id, uint64_t id)
{
    char text[ID_TEXT_BYTES];

    return key_erasure(namespace_id, id_text(id, text));
}

uint64_t erasure_hash_user(struct slice user_id)
{
    return 1 + XXH3_64bits(user_id.data, user_id.size) % (ERASURE_HASHES - 1);
}

enum status erasure_read(struct txn *txn, uint64_t namespace_id, uint64_t id,
                         struct erasure_row *row)
{
    struct key key = key_of(namespace_id, id);
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    return status == STATUS_OK ? erasure_row_decode(payload, row) : status;
}

static enum status write_row(struct execution *execution, const struct erasure_row *row)
{
    struct key key = key_of(execution->ns.id, row->id);

    buffer_clear(&execution->row);
    erasure_row_encode(row, &execution->row);
    return txn_put(execution->txn, key_slice(&key), buffer_slice(&execution->row));
}

enum status view_erasure(struct view *view, uint64_t namespace_id, uint64_t id,
                         struct erasure_row *row)
{
    return erasure_read(view->txn, namespace_id, id, row);
}

enum status erasure_walk(struct txn *txn, uint64_t namespace_id, erasure_row_cb cb, void *data)
{
    struct key prefix = key_prefix_of_id(KEY_ERASURE, namespace_id);
    struct erasure_row row;
    struct cursor *cursor;
    struct slice payload;
    struct slice found;
    enum status status = cursor_open(txn, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    cursor_limit(cursor, key_slice(&prefix));
    status = cursor_seek(cursor, key_slice(&prefix), &found, &payload);
    while (status == STATUS_OK) {
        status = erasure_row_decode(payload, &row);
        if (status != STATUS_OK || !cb(data, &row)) {
            break;
        }
        status = cursor_next(cursor, &found, &payload);
    }
    cursor_close(cursor);
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status start(struct execution *execution, const struct erasure_row *row)
{
    enum status status = write_row(execution, row);

    return status == STATUS_OK ? purge_add_user(execution->txn, row->id, execution->ns.id) : status;
}

enum status execute_user_erase(struct execution *execution, const struct operation *operation,
                               struct operation_result *result)
{
    struct erasure_row row = {
        .id = execution->revision,
        .user_id = operation->erasure.user_id,
        .requested_at_ms = execution->now_ms,
    };
    enum status status = start(execution, &row);

    /* Discard any running import: a merge could restore the user's data. */
    if (status == STATUS_OK) {
        status = import_discard(execution, execution->ns.id, IMPORT_DISCARDED_BY_ERASURE);
    }
    execution->took_revision = true;
    /* Omit the user id from the response, which may be kept for a day under an idempotency key. */
    row.user_id = slice_of(NULL, 0);
    buffer_clear(&execution->row);
    erasure_row_encode(&row, &execution->row);
    result->outcome = OUTCOME_ACCEPTED;
    result->row_kind = ROW_ERASURE;
    result->row = buffer_slice(&execution->row);
    return status;
}

/* --- The stages of the scan, one per kind of object --- */

struct walk {
    struct execution *execution;
    struct erasure_row *row;
    uint32_t *budget;
    uint32_t looks; /* Reads not yet charged to the budget. */
    struct key at;  /* Backing storage for row->position. */
};

static void spend(struct walk *walk, uint32_t records)
{
    *walk->budget -= records < *walk->budget ? records : *walk->budget;
}

static void look(struct walk *walk, struct slice payload)
{
    walk->looks += 1 + (uint32_t)(payload.size / LOOK_BYTES);
    spend(walk, walk->looks / LOOKS_PER_RECORD);
    walk->looks %= LOOKS_PER_RECORD;
}

/* Each take_*() function receives one record under the stage's key prefix, and deletes the
 * corresponding object if it belongs to the user. */

static enum status take_schedule(struct walk *walk, struct slice payload)
{
    struct schedule_row schedule;
    struct new_task task;
    enum status status = schedule_row_decode(payload, &schedule);

    look(walk, payload);
    if (status == STATUS_OK) {
        status = new_task_decode(schedule.task, &task);
    }
    if (status != STATUS_OK || !slice_equals(task.user_id, walk->row->user_id)) {
        return status;
    }
    spend(walk, 1);
    walk->row->schedules++;
    return schedule_remove(walk->execution, &schedule);
}

static enum status erase_task(struct walk *walk, struct task_row *task)
{
    task_spend(walk->budget);
    walk->row->tasks++;
    return lifecycle_erase(walk->execution, task);
}

static enum status take_task(struct walk *walk, struct slice id)
{
    struct task_row task;
    enum status status = task_read(walk->execution->txn, walk->execution->ns.id, id, &task);

    return status == STATUS_OK ? erase_task(walk, &task) : status;
}

/* Examine the next task of the session @id, and erase it if it has no user. STATUS_END if no task
 * is left. */
static enum status take_session_task(struct walk *walk, struct slice id)
{
    struct task_row task;
    enum status status = walk->execution->feature_level >= FEATURE_LEVEL_USER_RULES
                             ? session_tasks_next(walk->execution, id, walk->row->next_task, &task)
                             : STATUS_END;

    if (MUTATION(erasure_spares_session_tasks)) {
        return STATUS_END;
    }
    if (status != STATUS_OK) {
        return status;
    }
    walk->row->next_task = task.object_id + 1;
    if (task.user_id.size > 0) {
        spend(walk, 1);
        return STATUS_OK;
    }
    return erase_task(walk, &task);
}

static enum status take_session(struct walk *walk, struct slice id)
{
    enum status status = take_session_task(walk, id);

    if (status != STATUS_END) {
        walk->row->position.size--; /* Resume at this session's own key. */
        return status;
    }
    spend(walk, 1);
    walk->row->sessions++;
    return session_remove(walk->execution, id);
}

static enum status take_item(struct walk *walk, struct slice key, struct slice payload)
{
    struct item_row item;
    enum status status = item_record_decode(key, payload, &item);

    look(walk, payload);
    if (status != STATUS_OK || !slice_equals(item.user_id, walk->row->user_id)) {
        return status;
    }
    spend(walk, 1);
    walk->row->items++;
    return item_remove(walk->execution, &item);
}

static struct key prefix_of(const struct walk *walk)
{
    uint64_t namespace_id = walk->execution->ns.id;

    switch (walk->row->stage) {
    case ERASURE_SCHEDULES:
        return key_prefix_of_id(KEY_SCHEDULE, namespace_id);
    case ERASURE_TASKS:
        return key_task_index_prefix(namespace_id, TASK_BY_USER, walk->row->user_id);
    case ERASURE_SESSIONS:
        return key_session_index_prefix(namespace_id, INDEX_USER, INDEX_CREATED,
                                        walk->row->user_id);
    case ERASURE_ITEMS:
    case ERASURE_EVENTS:
    case ERASURE_STAGES:
        break;
    }
    return key_prefix_of_id(KEY_ITEM, namespace_id);
}

static enum status take(struct walk *walk, struct slice key, struct slice payload)
{
    switch (walk->row->stage) {
    case ERASURE_SCHEDULES:
        return take_schedule(walk, payload);
    case ERASURE_TASKS:
        return take_task(walk, payload);
    case ERASURE_SESSIONS:
        return take_session(walk, payload);
    case ERASURE_ITEMS:
    case ERASURE_EVENTS:
    case ERASURE_STAGES:
        break;
    }
    return take_item(walk, key, payload);
}

/* Run the current stage until the budget is spent. Returns STATUS_END when the stage is
 * complete. */
static enum status run_stage(struct walk *walk)
{
    struct key *at = &walk->at;
    struct key prefix = prefix_of(walk);
    struct slice payload;
    struct slice found;
    enum status status = STATUS_OK;

    while (*walk->budget > 0 && status == STATUS_OK) {
        struct slice from = walk->row->position.size > 0 ? walk->row->position : key_slice(&prefix);

        status = txn_seek(walk->execution->txn, from, key_slice(&prefix), &found, &payload);
        if (status != STATUS_OK || !slice_equals(found, from)) {
            walk->row->next_task = 0; /* It applies only to the session at the position. */
        }
        if (status == STATUS_OK) {
            CHECK(found.size < sizeof at->data);
            memcpy(at->data, found.data, found.size);
            at->data[found.size] = 0; /* Resume at the smallest key after @found. */
            at->size = found.size + 1;
            walk->row->position = key_slice(at);
            status = take(walk, found, payload);
            status = status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
        }
    }
    return status;
}

static enum status run_stages(struct walk *walk)
{
    enum status status = STATUS_OK;

    while (*walk->budget > 0 && status == STATUS_OK && walk->row->stage != ERASURE_EVENTS) {
        status = run_stage(walk);
        if (status == STATUS_END) {
            walk->row->stage++;
            walk->row->position = slice_of(NULL, 0);
            status = STATUS_OK;
        }
    }
    spend(walk, 1); /* Writing the erasure's row counts against the budget too. */
    return status == STATUS_OK ? write_row(walk->execution, walk->row) : status;
}

static enum status finish(struct execution *execution, struct erasure_row *row, uint64_t at_ms)
{
    char text[ID_TEXT_BYTES];
    enum status status;

    if (row->user_id.size > 0 && execution->feature_level >= FEATURE_LEVEL_ERASURE_HASH) {
        row->user_hash = erasure_hash_user(row->user_id);
    }
    row->user_id = slice_of(NULL, 0);
    row->purged_at_ms = at_ms;
    status = write_row(execution, row);
    return status == STATUS_OK ? expiry_set(execution->txn, DUE_ERASURE, execution->ns.id,
                                            id_text(row->id, text), 0, at_ms + LIMIT_ERASURE_MS)
                               : status;
}

enum status erasure_import(struct execution *execution, struct erasure_row *row)
{
    bool is_done = row->purged_at_ms != 0;

    row->stage = is_done ? ERASURE_EVENTS : ERASURE_SCHEDULES;
    row->position = slice_of(NULL, 0);
    return is_done ? finish(execution, row, row->purged_at_ms) : start(execution, row);
}

enum status erasure_purge(struct execution *execution, const struct purge *purge, uint32_t *budget,
                          bool *done)
{
    struct erasure_row row;
    struct walk walk = {.execution = execution, .row = &row, .budget = budget};
    enum status status = execution_enter_id(execution, purge->from_seq);

    *done = status == STATUS_NOT_FOUND;
    if (status != STATUS_OK) {
        /* If the namespace was deleted, the erasure has nothing left to do. */
        return *done ? STATUS_OK : status;
    }
    status = erasure_read(execution->txn, execution->ns.id, purge->id, &row);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
    }
    *done = row.stage == ERASURE_EVENTS;
    status = *done ? finish(execution, &row, execution->now_ms) : run_stages(&walk);
    return status == STATUS_OK ? execution_leave(execution) : status;
}

enum status erasure_forget(struct execution *execution, uint64_t namespace_id, struct slice id,
                           uint32_t *budget)
{
    struct key key = key_erasure(namespace_id, id);
    enum status status = txn_delete(execution->txn, key_slice(&key));

    *budget -= *budget > 0 ? 1 : 0;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* --- Listing erasures --- */

struct listing {
    erasure_row_cb cb;
    void *data;
};

static enum status take_listed(void *data, struct slice key, struct slice payload, bool *taken)
{
    const struct listing *listing = data;
    struct erasure_row row;
    enum status status = erasure_row_decode(payload, &row);

    (void)key;
    *taken = status == STATUS_OK && listing->cb(listing->data, &row);
    return status;
}

enum status view_erasures(struct view *view, uint64_t namespace_id, enum list_order order,
                          struct buffer *position, erasure_row_cb cb, void *data)
{
    struct listing listing = {cb, data};
    const struct view_walk walk = {
        .prefix = key_prefix_of_id(KEY_ERASURE, namespace_id),
        .order = order,
        .take = take_listed,
        .data = &listing,
    };

    return view_walk_page(view, &walk, position);
}
