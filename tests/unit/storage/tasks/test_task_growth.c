/* What tasks cost while there are many, and what is left of them.
 *
 * HOLDFAST_TEST_ROUNDS multiplies the 10 000 tasks that end. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <lmdb.h>

#include "storage/kv/memtable.h"
#include "storage/schema/tasks/result.h"
#include "storage/tasks/task_view.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/storage/state.h"

#define AGENT        "a"
#define BATCH        250u /* Tasks that are created at a time; 8 polls take them. */
#define PAUSE_MS     30000u
#define KEPT_MS      60000u
#define FORGOTTEN_MS (15ull * 24 * 3600 * 1000) /* Everything about a task is, by then. */

struct taken {
    unsigned n;
    struct held_task held[LIMIT_HELD_TASKS];
    char ids[LIMIT_HELD_TASKS][16];
};

static void operate(struct state_fixture *f, const struct operation *operation,
                    enum outcome expected)
{
    assert_int_equal(state_operate(f, operation).first.outcome, expected);
}

static uint64_t start_worker(struct state_fixture *f)
{
    const struct operation operation = {.kind = OPERATION_INSTANCE_REGISTER,
                                        .instance = {.agent_id = slice_of_string(AGENT),
                                                     .id = slice_of_string("i"),
                                                     .ttl_ms = 15000,
                                                     .metadata = slice_of_string("{}")}};
    struct instance_row row;

    assert_int_equal(instance_row_decode(state_operate(f, &operation).first.row, &row), STATUS_OK);
    return row.epoch;
}

/* Tasks with the numbers from @first on, in so many lanes by turns. */
static void create(struct state_fixture *f, unsigned first, unsigned n, unsigned n_lanes)
{
    char ids[LIMIT_CREATED_TASKS][16];
    char lanes[LIMIT_CREATED_TASKS][16];
    struct new_task tasks[LIMIT_CREATED_TASKS];
    const struct operation operation = {.kind = OPERATION_TASKS_CREATE, .tasks = {n, tasks}};

    for (unsigned i = 0; i < n; i++) {
        (void)snprintf(ids[i], sizeof ids[i], "t%09u", first + i);
        (void)snprintf(lanes[i], sizeof lanes[i], "l%05u", (first + i) % n_lanes);
        tasks[i] = (struct new_task){.id = slice_of_string(ids[i]),
                                     .agent_id = slice_of_string(AGENT),
                                     .session_id = slice_of_string(lanes[i]),
                                     .user_id = slice_of_string("u"),
                                     .lane = slice_of_string(lanes[i]),
                                     .payload = slice_of_string("{\"n\":1}"),
                                     .parallel = 1,
                                     .max_attempts = 3,
                                     .retention_ms = KEPT_MS};
    }
    operate(f, &operation, OUTCOME_CREATED);
    f->now_ms++;
}

static void poll(struct state_fixture *f, uint64_t epoch, uint32_t take, struct taken *taken)
{
    const struct operation operation = {.kind = OPERATION_POLL,
                                        .poll = {.agent_id = slice_of_string(AGENT),
                                                 .instance_id = slice_of_string("i"),
                                                 .epoch = epoch,
                                                 .take = take,
                                                 .n_held = taken->n,
                                                 .held = taken->held}};
    struct slice walk = state_operate(f, &operation).first.row;
    struct polled polled;

    while (polled_next(&walk, &polled)) {
        char *id = taken->ids[taken->n];

        assert_int_equal(polled.kind, POLLED_TASK);
        (void)snprintf(id, sizeof taken->ids[0], "%.*s", (int)polled.id.size,
                       (const char *)polled.id.data);
        taken->held[taken->n++] = (struct held_task){slice_of_string(id), polled.row.epoch};
    }
}

/* In one command; one of a hundred fails for good. */
static void end(struct state_fixture *f, struct taken *taken)
{
    struct operation operations[LIMIT_HELD_TASKS];
    struct command command = {
        .ns = slice_of_string("default"), .n_operations = taken->n, .operations = operations};

    for (unsigned i = 0; i < taken->n; i++) {
        operations[i] = (struct operation){
            .kind = i % 100 == 99 ? OPERATION_TASK_FAIL : OPERATION_TASK_COMPLETE,
            .task = {.id = taken->held[i].id, .epoch = taken->held[i].epoch, .is_final = true}};
        if (operations[i].kind == OPERATION_TASK_COMPLETE) {
            operations[i].task.value = slice_of_string("\"done\"");
        }
    }
    assert_int_equal(state_execute(f, &command).first.outcome, OUTCOME_OK);
    taken->n = 0;
}

static void do_batch(struct state_fixture *f, uint64_t epoch, unsigned first)
{
    struct taken taken = {0};

    create(f, first, BATCH, BATCH);
    while (taken.n < BATCH) {
        poll(f, epoch, 32, &taken);
    }
    end(f, &taken);
    f->now_ms += PAUSE_MS;
    (void)state_maintain(f, LIMIT_MAINTENANCE_RECORDS);
}

/* Flushed now and then, as a node does. */
static void do_many(struct state_fixture *f, uint64_t epoch, unsigned first, unsigned n)
{
    for (unsigned done = 0; done < n; done += BATCH) {
        do_batch(f, epoch, first + done);
        if (done % (40 * BATCH) == 0) {
            state_flush(f);
        }
    }
}

static unsigned thousands(void)
{
    return test_rounds(10, 10);
}

struct size {
    uint64_t records;
    uint64_t bytes;
    uint64_t counted; /* For the quota of the namespace. */
};

static struct size forget_all(struct state_fixture *f)
{
    struct store_statistics statistics;

    f->now_ms += FORGOTTEN_MS;
    (void)state_maintain(f, LIMIT_MAINTENANCE_RECORDS);
    f->now_ms += FORGOTTEN_MS; /* Also of what maintenance has changed. */
    (void)state_maintain(f, LIMIT_MAINTENANCE_RECORDS);
    state_flush(f);
    assert_int_equal(store_statistics(f->store, &statistics, NULL), STATUS_OK);
    return (struct size){statistics.records, statistics.used_bytes, state_counters(f).bytes};
}

static void ended_tasks_leave_no_bytes(void **state)
{
    struct state_fixture *f = *state;
    unsigned n = thousands() * 1000;
    uint64_t epoch = start_worker(f);
    struct size before;
    struct size after;

    do_batch(f, epoch, 0);
    before = forget_all(f);
    do_many(f, epoch, 0, n);
    after = forget_all(f);
    assert_int_equal(after.records, before.records);
    assert_int_equal(after.bytes, before.bytes);
    assert_int_equal(after.counted, 0);
    print_message("%u tasks\n", n);
}

/* --- The cost of a poll --- */

#define QUEUED 100000u
#define LANES  10000u
/* Steps that a poll may need more if the next task was created later than the last one. */
#define BETWEEN_BATCHES 10u

/* What the store does for whoever reads and writes. */
static struct cost {
    unsigned reads; /* Of records, and steps from one to the next. */
    size_t written; /* Bytes of keys and records. */
} cost;

#define COUNT_READ(type, name, parameters, arguments)                                              \
    type __real_##name parameters;                                                                 \
    type __wrap_##name parameters;                                                                 \
    type __wrap_##name parameters                                                                  \
    {                                                                                              \
        cost.reads++;                                                                              \
        return __real_##name arguments;                                                            \
    }

COUNT_READ(enum memtable_found, memtable_get,
           (struct memtable * table, struct slice key, uint64_t sequence, struct slice *bytes),
           (table, key, sequence, bytes))
COUNT_READ(struct memtable_node *, memtable_seek, (struct memtable * table, struct slice key),
           (table, key))
COUNT_READ(struct memtable_node *, memtable_next, (struct memtable_node * node), (node))
COUNT_READ(int, mdb_get, (MDB_txn * txn, MDB_dbi dbi, MDB_val *key, MDB_val *data),
           (txn, dbi, key, data))
COUNT_READ(int, mdb_cursor_get,
           (MDB_cursor * cursor, MDB_val *key, MDB_val *data, MDB_cursor_op operation),
           (cursor, key, data, operation))

uint8_t *__real_memtable_put(struct memtable *table, struct slice key, uint64_t sequence,
                             size_t size, struct memtable_step *step);
uint8_t *__wrap_memtable_put(struct memtable *table, struct slice key, uint64_t sequence,
                             size_t size, struct memtable_step *step);
uint8_t *__wrap_memtable_put(struct memtable *table, struct slice key, uint64_t sequence,
                             size_t size, struct memtable_step *step)
{
    cost.written += key.size + size;
    return __real_memtable_put(table, key, sequence, size, step);
}

/* The most that any of @n polls costs, each for one task: whether there is one, and to take it. */
static struct cost measure_polls(struct state_fixture *f, uint64_t epoch, unsigned n)
{
    uint64_t ns = state_default_id(f);
    struct cost most = {0};

    for (unsigned i = 0; i < n; i++) {
        const struct poll_operation question = {.agent_id = slice_of_string(AGENT),
                                                .instance_id = slice_of_string("i"),
                                                .epoch = epoch,
                                                .take = 1};
        struct taken taken = {0};
        struct poll_view found;
        struct view *view = state_view(f);

        cost = (struct cost){0};
        assert_int_equal(view_poll(view, ns, &question, &found), STATUS_OK);
        assert_true(found.can_take);
        state_view_end(f);
        poll(f, epoch, 1, &taken);
        assert_int_equal(taken.n, 1);
        most.reads = cost.reads > most.reads ? cost.reads : most.reads;
        most.written = cost.written > most.written ? cost.written : most.written;
        end(f, &taken);
    }
    print_message("at most %u reads, %zu bytes written\n", most.reads, most.written);
    return most;
}

static void a_poll_costs_the_same_among_a_hundred_thousand_tasks(void **state)
{
    struct state_fixture *f = *state;
    uint64_t epoch = start_worker(f);
    struct cost among_few;
    struct cost among_many;

    do_batch(f, epoch, 0);
    create(f, BATCH, BATCH, LANES);
    state_flush(f);
    among_few = measure_polls(f, epoch, BATCH);
    do_many(f, epoch, QUEUED, QUEUED / 5);
    for (unsigned done = 0; done < QUEUED; done += BATCH) {
        create(f, 2 * QUEUED + done, BATCH, LANES);
    }
    state_flush(f);
    among_many = measure_polls(f, epoch, 2000);
    assert_true(among_many.reads <= among_few.reads + BETWEEN_BATCHES);
    assert_true(among_many.written <= among_few.written);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(ended_tasks_leave_no_bytes, state_setup, state_teardown),
        cmocka_unit_test_setup_teardown(a_poll_costs_the_same_among_a_hundred_thousand_tasks,
                                        state_setup, state_teardown),
    };

    return cmocka_run_group_tests_name("task_growth", tests, NULL, NULL);
}
