#include "tests/lib/storage/task_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/tasks/agent.h"
#include "storage/tasks/held.h"
#include "storage/tasks/join.h"
#include "storage/tasks/task.h"
#include "tests/lib/storage/walked_counters.h"

struct new_task task_new(const char *id)
{
    return (struct new_task){
        .id = slice_of_string(id),
        .agent_id = slice_of_string(TASK_AGENT),
        .payload = slice_of_string("{\"n\":1}"),
        .parallel = 1,
        .max_attempts = 3,
        .backoff_ms = 1000,
        .retention_ms = 24ull * 3600 * 1000,
    };
}

struct new_task task_in_lane(const char *id, const char *lane)
{
    struct new_task task = task_new(id);

    task.lane = slice_of_string(lane);
    return task;
}

enum outcome create_tasks(struct execution_fixture *f, struct new_task *tasks, uint32_t n)
{
    const struct operation operation = {.kind = OPERATION_TASKS_CREATE,
                                        .tasks = {.n_tasks = n, .tasks = tasks}};

    return execution_run(f, &operation);
}

void create_task(struct execution_fixture *f, struct new_task task)
{
    assert_int_equal(create_tasks(f, &task, 1), OUTCOME_CREATED);
}

uint64_t worker_register(struct execution_fixture *f, const char *id)
{
    const struct operation operation = {
        .kind = OPERATION_INSTANCE_REGISTER,
        .instance = {.agent_id = slice_of_string(TASK_AGENT),
                     .id = slice_of_string(id),
                     .ttl_ms = TASK_LEASE_MS,
                     .metadata = slice_of_string("{}")},
    };
    struct instance_row row;

    assert_int_equal(execution_run(f, &operation), OUTCOME_CREATED);
    assert_int_equal(instance_row_decode(f->result.row, &row), STATUS_OK);
    return row.epoch;
}

void worker_end_lease(struct execution_fixture *f, uint64_t epoch)
{
    const struct operation operation = {.kind = OPERATION_LEASES_END,
                                        .leases = {.n_epochs = 1, .epochs = &epoch}};

    assert_int_equal(execution_run(f, &operation), OUTCOME_NO_CONTENT);
}

enum outcome worker_leave(struct execution_fixture *f, const char *id, uint64_t epoch)
{
    const struct operation operation = {
        .kind = OPERATION_INSTANCE_LEAVE,
        .instance = {.agent_id = slice_of_string(TASK_AGENT),
                     .id = slice_of_string(id),
                     .epoch = epoch},
    };

    return execution_run(f, &operation);
}

/* --- Hands --- */

static void copy_id(char place[32], struct slice id)
{
    assert_true(id.size < 32);
    memcpy(place, id.data, id.size);
    place[id.size] = '\0';
}

static void hands_take(struct hands *hands, struct slice id, uint64_t epoch)
{
    uint32_t n = hands->n;

    assert_true(n < sizeof hands->held / sizeof *hands->held);
    copy_id(hands->ids[n], id);
    hands->held[n] = (struct held_task){.id = slice_of_string(hands->ids[n]), .epoch = epoch};
    hands->n++;
}

uint64_t hands_epoch(const struct hands *hands, const char *id)
{
    for (uint32_t i = 0; i < hands->n; i++) {
        if (strcmp(hands->ids[i], id) == 0) {
            return hands->held[i].epoch;
        }
    }
    return 0;
}

void hands_drop(struct hands *hands, const char *id)
{
    struct hands rest = {0};

    for (uint32_t i = 0; i < hands->n; i++) {
        if (strcmp(hands->ids[i], id) != 0) {
            hands_take(&rest, hands->held[i].id, hands->held[i].epoch);
        }
    }
    hands->n = 0;
    for (uint32_t i = 0; i < rest.n; i++) {
        hands_take(hands, rest.held[i].id, rest.held[i].epoch);
    }
}

enum outcome worker_poll(struct execution_fixture *f, const char *id, uint64_t epoch,
                         struct hands *hands, uint32_t take, bool is_lost,
                         struct polled_ids *polled)
{
    const struct operation operation = {
        .kind = OPERATION_POLL,
        .poll = {.agent_id = slice_of_string(TASK_AGENT),
                 .instance_id = slice_of_string(id),
                 .epoch = epoch,
                 .take = take,
                 .n_held = hands->n,
                 .held = hands->held},
    };
    enum outcome outcome = execution_run(f, &operation);
    struct slice walk = f->result.row;
    struct polled next;

    *polled = (struct polled_ids){0};
    while (outcome == OUTCOME_OK && polled_next(&walk, &next)) {
        if (next.kind != POLLED_TASK) {
            copy_id(polled->stops[polled->n_stops], next.id);
            polled->stop_epochs[polled->n_stops] =
                hands_epoch(hands, polled->stops[polled->n_stops]);
            if (!is_lost) {
                hands_drop(hands, polled->stops[polled->n_stops]);
            }
            polled->n_stops++;
            continue;
        }
        copy_id(polled->tasks[polled->n_tasks++], next.id);
        if (!is_lost) {
            assert_int_equal(hands_epoch(hands, polled->tasks[polled->n_tasks - 1]),
                             0); /* Twice. */
            hands_take(hands, next.id, next.row.epoch);
        }
    }
    assert_int_equal(walk.size, 0);
    return outcome;
}

uint64_t worker_take(struct execution_fixture *f, const char *instance, uint64_t epoch,
                     struct hands *hands, const char *id)
{
    struct polled_ids polled;

    assert_int_equal(worker_poll(f, instance, epoch, hands, 1, false, &polled), OUTCOME_OK);
    if (id == NULL) {
        assert_int_equal(polled.n_tasks, 0);
        return 0;
    }
    assert_int_equal(polled.n_tasks, 1);
    assert_string_equal(polled.tasks[0], id);
    return hands_epoch(hands, id);
}

/* --- Tasks --- */

enum outcome task_step(struct execution_fixture *f, enum operation_kind kind, const char *id,
                       uint64_t epoch)
{
    const struct operation operation = {.kind = kind,
                                        .task = {.id = slice_of_string(id), .epoch = epoch}};

    return execution_run(f, &operation);
}

struct task_row task_row_of(struct execution_fixture *f, const char *id)
{
    struct task_row row;

    assert_int_equal(task_read(f->execution.txn, FIXTURE_NAMESPACE_ID, slice_of_string(id), &row),
                     STATUS_OK);
    return row;
}

struct agent_counts agent_counts_of(struct execution_fixture *f)
{
    struct agent_counts counts;
    struct agent_row row;

    assert_int_equal(
        agent_read(f->execution.txn, FIXTURE_NAMESPACE_ID, slice_of_string(TASK_AGENT), &row),
        STATUS_OK);
    assert_int_equal(agent_read_counts(f->execution.txn, row.object_id, &counts), STATUS_OK);
    return counts;
}

void task_wait_ms(struct execution_fixture *f, uint64_t ms)
{
    f->now_ms += ms;
    execution_maintain_all(f);
}

/* --- The whole --- */

struct expected {
    unsigned tasks;
    unsigned index;
    unsigned ready;
    unsigned lane_tasks;
    unsigned held;
    unsigned texts;
    uint64_t queued;
    uint64_t running;
};

static unsigned count_if(bool fact)
{
    return fact ? 1 : 0;
}

static void expect_task(struct expected *expected, const struct task_row *row)
{
    bool is_queued = row->status == TASK_QUEUED;

    expected->tasks++;
    expected->index += 2 + count_if(row->session_id.size > 0) + count_if(row->user_id.size > 0) +
                       count_if(row->blocks.size > 0) + count_if(row->status != TASK_SUCCEEDED) +
                       count_if(task_is_kept(row)) + count_if(row->parent.size > 0) +
                       count_if(task_is_active_child(row));
    expected->ready += count_if(row->place == PLACE_READY);
    expected->lane_tasks += count_if(row->is_active) + count_if(row->place == PLACE_LANE);
    expected->held += count_if(row->status == TASK_RUNNING);
    expected->texts += count_if(row->payload_bytes > 0) + count_if(row->progress_bytes > 0) +
                       count_if(row->result_bytes > 0) + count_if(row->attempts_bytes > 0);
    expected->queued += count_if(is_queued);
    expected->running += count_if(row->status == TASK_RUNNING);
    assert_true(is_queued || row->place == PLACE_NONE);
    assert_true(row->suspended_on.size == 0 || (is_queued && row->due_ms == row->run_at_ms));
    assert_true(!row->waits_for_children || row->suspended_on.size > 0);
    assert_true(row->place != PLACE_READY || row->blocked_by == 0);
    assert_true(row->lane.size > 0 || !row->is_active);
    assert_true(row->lane.size == 0 || row->is_active ||
                (row->status != TASK_RUNNING && row->place != PLACE_READY));
}

/* Call @cb, unless it is NULL, for each record of @kind. Returns how many there are. */
typedef void (*record_cb)(struct txn *txn, struct slice key, struct slice payload, void *data);

static unsigned each_record(struct txn *txn, enum key_kind kind, record_cb cb, void *data)
{
    struct key prefix = key_prefix(kind);
    struct cursor *cursor;
    struct slice payload;
    struct slice key;
    unsigned n = 0;
    enum status status;

    assert_int_equal(cursor_open(txn, &cursor), STATUS_OK);
    status = cursor_seek(cursor, key_slice(&prefix), &key, &payload);
    for (; status == STATUS_OK && slice_starts_with(key, key_slice(&prefix)); n++) {
        if (cb != NULL) {
            cb(txn, key, payload, data);
        }
        status = cursor_next(cursor, &key, &payload);
    }
    cursor_close(cursor);
    return n;
}

static void check_children(struct txn *txn, uint64_t namespace_id, const struct task_row *parent)
{
    struct key prefix = key_task_index_prefix(namespace_id, TASK_BY_PARENT, parent->id);
    struct task_row child;
    struct cursor *cursor;
    struct slice key;
    struct slice id;
    uint64_t unfinished = 0;
    enum status status;

    assert_int_equal(cursor_open(txn, &cursor), STATUS_OK);
    status = cursor_seek(cursor, key_slice(&prefix), &key, &id);
    while (status == STATUS_OK && slice_starts_with(key, key_slice(&prefix))) {
        assert_int_equal(task_read(txn, namespace_id, id, &child), STATUS_OK);
        if (!join_is_id_reused(&child, parent)) {
            assert_true(parent->is_parent);
            unfinished += count_if(task_is_unfinished(&child));
        }
        status = cursor_next(cursor, &key, &id);
    }
    cursor_close(cursor);
    assert_int_equal(parent->children, unfinished);
}

static void on_task(struct txn *txn, struct slice key, struct slice payload, void *data)
{
    uint64_t namespace_id;
    struct task_row row;
    struct slice id;

    assert_true(key_parse_id_name(key, KEY_TASK, &namespace_id, &id));
    assert_int_equal(task_row_decode(payload, &row), STATUS_OK);
    check_children(txn, namespace_id, &row);
    expect_task(data, &row);
}

/* Adds its counts to those in @data. */
static void on_agent(struct txn *txn, struct slice key, struct slice payload, void *data)
{
    struct agent_counts *sum = data;
    struct agent_counts counts;
    struct agent_row agent;
    struct key prefix;
    struct key first;

    assert_int_equal(agent_row_decode(payload, &agent), STATUS_OK);
    assert_int_equal(agent_read_counts(txn, agent.object_id, &counts), STATUS_OK);
    sum->tasks += counts.tasks;
    sum->queued += counts.queued;
    sum->running += counts.running;
    /* Whoever looks from there on finds the first one. */
    prefix = key_prefix_of_id(KEY_TASK_READY, agent.object_id);
    first = agent_first_ready(agent.object_id, &counts);
    if (txn_seek(txn, key_slice(&prefix), key_slice(&prefix), &key, &payload) == STATUS_OK) {
        assert_true(memcmp(key.data, first.data, first.size) >= 0);
    }
}

/* Adds the tasks of a registration to the number in @data. */
static void on_held(struct txn *txn, struct slice key, struct slice payload, void *data)
{
    unsigned *n = data;
    struct held_tasks held;
    struct slice id;
    uint64_t epoch;

    (void)payload;
    assert_true(key_parse_id(key, KEY_HELD_TASKS, &epoch));
    assert_int_equal(held_read(txn, epoch, &held), STATUS_OK);
    while (held_next(&held.ids, &id)) {
        (*n)++;
    }
}

void tasks_check_all_records(struct txn *txn)
{
    struct agent_counts counts = {0};
    struct expected expected = {0};
    char difference[700];
    unsigned n_held = 0;

    (void)each_record(txn, KEY_TASK, on_task, &expected);
    (void)each_record(txn, KEY_AGENT, on_agent, &counts);
    (void)each_record(txn, KEY_HELD_TASKS, on_held, &n_held);
    assert_int_equal(each_record(txn, KEY_TASK_INDEX, NULL, NULL), expected.index);
    assert_int_equal(each_record(txn, KEY_TASK_READY, NULL, NULL), expected.ready);
    assert_int_equal(each_record(txn, KEY_LANE_TASK, NULL, NULL), expected.lane_tasks);
    assert_int_equal(n_held, expected.held);
    assert_int_equal(each_record(txn, KEY_TASK_TEXT, NULL, NULL), expected.texts);
    assert_int_equal(counts.tasks, expected.tasks);
    assert_int_equal(counts.queued, expected.queued);
    assert_int_equal(counts.running, expected.running);
    if (!counters_are_exact(txn, difference, sizeof difference)) {
        fail_msg("%s", difference);
    }
}

void tasks_check_records(struct execution_fixture *f)
{
    tasks_check_all_records(f->execution.txn);
}
