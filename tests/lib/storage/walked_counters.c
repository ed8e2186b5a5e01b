#include "tests/lib/storage/walked_counters.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/core/check.h"
#include "storage/nouns/idempotency.h"
#include "storage/schema/keys.h"
#include "storage/schema/tasks/rows.h"
#include "storage/state/item_record.h"
#include "storage/state/quota_check.h"
#include "storage/state/view.h"

struct walk {
    struct txn *txn;
    struct slice key; /* Of the record that is being looked at. */
    struct namespace_counters found;
};

typedef void (*record_cb)(struct walk *walk, struct slice payload);

static void each(struct walk *walk, struct key prefix, record_cb on_record)
{
    struct cursor *cursor;
    struct slice payload;
    struct slice key;
    enum status status;

    CHECK(cursor_open(walk->txn, &cursor) == STATUS_OK);
    status = cursor_seek(cursor, key_slice(&prefix), &key, &payload);
    while (status == STATUS_OK && slice_starts_with(key, key_slice(&prefix))) {
        walk->key = key;
        on_record(walk, payload);
        status = cursor_next(cursor, &key, &payload);
    }
    CHECK(status == STATUS_OK || status == STATUS_END);
    cursor_close(cursor);
}

/* 0: there is no such record. */
static size_t size_of(struct txn *txn, struct key key)
{
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    CHECK(status == STATUS_OK || status == STATUS_NOT_FOUND);
    return status == STATUS_OK ? payload.size : 0;
}

/* --- What counts --- */

static void on_item(struct walk *walk, struct slice payload)
{
    struct item_row row;

    CHECK(item_record_decode(walk->key, payload, &row) == STATUS_OK);
    walk->found.items++;
    walk->found.bytes += row.key.size + row.value.size;
}

static void on_answer(struct walk *walk, struct slice payload)
{
    struct idempotency_record record;
    uint64_t namespace_id;
    struct slice key;

    (void)payload;
    CHECK(key_parse_id_name(walk->key, KEY_IDEMPOTENCY, &namespace_id, &key));
    CHECK(idempotency_find(walk->txn, namespace_id, key, 0, &record) == STATUS_OK);
    walk->found.answer_bytes += record.is_counted ? quota_answer_bytes(key, record.result.size) : 0;
}

static bool on_event(void *data, const struct event_row *row)
{
    struct walk *walk = data;

    walk->found.events++;
    walk->found.bytes += row->id.size + row->type.size + row->data.size;
    return true;
}

static void on_session(struct walk *walk, struct slice payload)
{
    struct view view = {.txn = walk->txn, .state = txn_state(walk->txn)};
    struct buffer position = BUFFER_EMPTY;
    struct session_row row;
    size_t state_bytes;

    CHECK(session_row_decode(payload, &row) == STATUS_OK);
    state_bytes = size_of(walk->txn, key_session_state(row.object_id));
    walk->found.sessions++;
    walk->found.sessions_by_status[row.status]++;
    walk->found.bytes +=
        row.id.size + row.metadata.size + (state_bytes > 0 ? state_bytes : strlen("{}"));
    CHECK(view_events(&view, &row, 0, UINT64_MAX, ORDER_ASC, &position, on_event, walk) ==
          STATUS_OK);
    event_decompressor_close(&view.decompressor);
    buffer_close(&position);
}

static void on_step(struct walk *walk, struct slice payload)
{
    struct step_row row;

    CHECK(step_row_decode(payload, &row) == STATUS_OK);
    walk->found.bytes +=
        row.name.size + row.value.size + row.error_type.size + row.error_message.size;
}

static void on_task(struct walk *walk, struct slice payload)
{
    struct task_row row;

    CHECK(task_row_decode(payload, &row) == STATUS_OK);
    walk->found.tasks_by_status[row.status]++;
    walk->found.bytes += row.id.size;
    each(walk, key_prefix_of_id(KEY_STEP, row.object_id), on_step);
    for (unsigned i = 0; i < TASK_TEXTS; i++) {
        walk->found.bytes += size_of(walk->txn, key_task_text(row.object_id, (enum task_text)i));
    }
}

static void on_schedule(struct walk *walk, struct slice payload)
{
    struct schedule_row row;

    CHECK(schedule_row_decode(payload, &row) == STATUS_OK);
    walk->found.bytes += row.id.size + row.task.size;
}

static void on_instance(struct walk *walk, struct slice payload)
{
    struct instance_row row;

    CHECK(instance_row_decode(payload, &row) == STATUS_OK);
    walk->found.instances += row.forget_at_ms == 0 ? 1 : 0;
}

static void on_agent(struct walk *walk, struct slice payload)
{
    struct agent_row row;

    CHECK(agent_row_decode(payload, &row) == STATUS_OK);
    each(walk, key_prefix_of_id(KEY_INSTANCE, row.object_id), on_instance);
}

struct namespace_counters walk_namespace(struct txn *txn, uint64_t namespace_id)
{
    static const struct {
        enum key_kind kind;
        record_cb on_record;
    } kinds[] = {
        {KEY_ITEM, on_item},         {KEY_SESSION, on_session}, {KEY_TASK, on_task},
        {KEY_SCHEDULE, on_schedule}, {KEY_AGENT, on_agent},     {KEY_IDEMPOTENCY, on_answer},
    };
    struct walk walk = {.txn = txn};

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        each(&walk, key_prefix_of_id(kinds[i].kind, namespace_id), kinds[i].on_record);
    }
    return walk.found;
}

/* --- The comparison --- */

static void describe(const struct namespace_counters *counters, char *text, size_t size)
{
    const uint64_t *tasks = counters->tasks_by_status;

    (void)snprintf(text, size,
                   "%" PRIu64 " sessions (%" PRIu64 " active), %" PRIu64 " events, %" PRIu64
                   " items, %" PRIu64 " bytes, %" PRIu64 " instances, tasks %" PRIu64 "/%" PRIu64
                   "/%" PRIu64 "/%" PRIu64 "/%" PRIu64 ", %" PRIu64 " bytes of answers",
                   counters->sessions, counters->sessions_by_status[SESSION_ACTIVE],
                   counters->events, counters->items, counters->bytes, counters->instances,
                   tasks[TASK_QUEUED], tasks[TASK_RUNNING], tasks[TASK_SUCCEEDED],
                   tasks[TASK_FAILED], tasks[TASK_CANCELLED],
                   counters->answer_bytes); /* May be cut. */
}

struct comparison {
    struct view view;
    char *difference;
    size_t size;
};

static bool compare(void *data, const struct namespace_row *row)
{
    struct comparison *comparison = data;
    struct namespace_counters walked = walk_namespace(comparison->view.txn, row->id);
    struct namespace_counters kept;
    char texts[2][320];

    CHECK(view_counters(&comparison->view, row->id, &kept) == STATUS_OK);
    if (memcmp(&walked, &kept, sizeof kept) == 0) {
        return true;
    }
    describe(&kept, texts[0], sizeof texts[0]);
    describe(&walked, texts[1], sizeof texts[1]);
    (void)snprintf(comparison->difference, comparison->size,
                   "the counters of %.*s say %s, but it has %s", (int)row->name.size,
                   (const char *)row->name.data, texts[0], texts[1]); /* May be cut. */
    return false;
}

bool counters_are_exact(struct txn *txn, char *difference, size_t size)
{
    struct comparison comparison = {
        .view = {.txn = txn, .state = txn_state(txn)}, .difference = difference, .size = size};
    struct buffer position = BUFFER_EMPTY;

    difference[0] = '\0';
    CHECK(view_namespaces(&comparison.view, slice_of(NULL, 0), ORDER_ASC, &position, compare,
                          &comparison) == STATUS_OK);
    buffer_close(&position);
    return difference[0] == '\0';
}
