/* Erasing a user: everything that is his goes, in steps, and nothing else does. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/files.h"
#include "storage/nouns/erasure.h"
#include "storage/snapshot/image_export.h"
#include "storage/snapshot/image_import.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/storage/state.h"
#include "tests/lib/storage/task_fixture.h"

#define USER  "J\xc3\xb6rg O'Neill/7 %"
#define OTHER "Jorg"

#define CLUSTER "01234567-89ab-cdef-0123-456789abcdef"

/* --- Writing --- */

static struct operation erase(const char *user)
{
    return (struct operation){.kind = OPERATION_USER_ERASE,
                              .erasure = {.user_id = slice_of_string(user)}};
}

static struct state_answer put_item(struct state_fixture *f, const char *key, const char *user)
{
    struct operation operation = item_put(key, "\"secret\"");

    if (user != NULL) {
        operation.item.user_id = given_text(user);
    }
    return state_operate(f, &operation);
}

static enum outcome put_session(struct state_fixture *f, const char *id, const char *user)
{
    struct operation operation = {.kind = OPERATION_SESSION_PUT,
                                  .session = {.id = slice_of_string(id)}};

    operation.session.fields.user_id = given_text(user);
    operation.session.fields.state = given_text("{\"mood\":\"secret\"}");
    return state_operate(f, &operation).first.outcome;
}

static enum outcome append(struct state_fixture *f, const char *session)
{
    struct new_event event = {.id = slice_of_string("e"),
                              .type = slice_of_string("message"),
                              .data = slice_of_string("{\"text\":\"secret\"}")};
    struct operation operation = {
        .kind = OPERATION_EVENTS_APPEND,
        .append = {.session_id = slice_of_string(session), .n_events = 1, .events = &event}};

    return state_operate(f, &operation).first.outcome;
}

static enum outcome put_task(struct state_fixture *f, const char *id, const char *user)
{
    struct new_task task = task_new(id);
    const struct operation operation = {.kind = OPERATION_TASKS_CREATE,
                                        .tasks = {.n_tasks = 1, .tasks = &task}};

    task.user_id = slice_of_string(user);
    task.payload = slice_of_string("{\"ask\":\"secret\"}");
    return state_operate(f, &operation).first.outcome;
}

static void put_schedule(struct state_fixture *f, const char *id, const char *user)
{
    struct new_task task = task_new("any");
    struct buffer encoded = BUFFER_EMPTY;
    struct operation operation = {.kind = OPERATION_SCHEDULE_PUT,
                                  .schedule = {.id = slice_of_string(id),
                                               .cron = slice_of_string("@daily"),
                                               .time_zone = slice_of_string("UTC")}};

    task.user_id = slice_of_string(user);
    new_task_encode(&task, &encoded);
    operation.schedule.task = buffer_slice(&encoded);
    assert_int_equal(state_operate(f, &operation).first.outcome, OUTCOME_CREATED);
    buffer_close(&encoded);
}

/* @n of each kind, whose ids begin with @name. */
static void fill(struct state_fixture *f, const char *name, const char *user, unsigned n)
{
    char id[32];

    for (unsigned i = 0; i < n; i++) {
        (void)snprintf(id, sizeof id, "%s%u", name, i);
        assert_int_equal(put_item(f, id, user).first.outcome, OUTCOME_CREATED);
        assert_int_equal(put_session(f, id, user), OUTCOME_CREATED);
        assert_int_equal(append(f, id), OUTCOME_CREATED);
        assert_int_equal(put_task(f, id, user), OUTCOME_CREATED);
        put_schedule(f, id, user);
    }
}

/* --- Looking --- */

static uint64_t begin_erasure(struct state_fixture *f, const char *user)
{
    const struct operation operation = erase(user);
    struct state_answer answer = state_operate(f, &operation);
    struct erasure_row row;

    assert_int_equal(answer.first.outcome, OUTCOME_ACCEPTED);
    assert_int_equal(erasure_row_decode(answer.first.row, &row), STATUS_OK);
    assert_int_equal(row.id, answer.result.revision);
    assert_int_equal(row.user_id.size, 0);
    assert_int_equal(erasure_traces_until_ms(&row), 0);
    return row.id;
}

/* Its numbers; what it borrows is gone. */
static struct erasure_row erasure_of(struct state_fixture *f, uint64_t id)
{
    uint64_t namespace_id = state_default_id(f);
    struct erasure_row row;

    assert_int_equal(view_erasure(state_view(f), namespace_id, id, &row), STATUS_OK);
    state_view_end(f);
    row.position = slice_of(NULL, 0);
    return row;
}

struct search {
    struct slice text;
    unsigned found;
};

static enum status search_record(void *data, struct slice key, struct slice payload,
                                 struct error *error)
{
    struct search *search = data;
    struct slice text = search->text;

    (void)error;
    search->found += memmem(key.data, key.size, text.data, text.size) != NULL ? 1 : 0;
    search->found +=
        payload.size > 0 && memmem(payload.data, payload.size, text.data, text.size) != NULL ? 1
                                                                                             : 0;
    return STATUS_OK;
}

static struct buffer make_image(struct state_fixture *f)
{
    struct image_export options = {.store = f->store, .cluster_id = CLUSTER, .fd = scratch_file()};
    struct buffer bytes = BUFFER_EMPTY;
    struct image_totals totals;
    struct image_facts facts;

    state_commit(f);
    assert_int_equal(image_export(&options, &facts, &totals, &f->error), STATUS_OK);
    assert_int_equal(
        pread(options.fd, buffer_extend(&bytes, totals.file_bytes), totals.file_bytes, 0),
        totals.file_bytes);
    assert_int_equal(close(options.fd), 0);
    return bytes;
}

/* The next piece of an image, taken off @walk. */
static struct slice take_piece(struct slice *walk)
{
    struct slice bytes = *walk;
    struct image_piece piece;

    assert_int_equal(image_piece_look(bytes, &piece, NULL), STATUS_OK);
    *walk = slice_from(bytes, piece.size);
    return slice_of(bytes.data, piece.size);
}

/* How many records of an image of the state have @text in them. */
static unsigned find_in_image(struct state_fixture *f, const char *text)
{
    struct search search = {.text = slice_of_string(text)};
    struct image_reader *reader = image_reader_open();
    struct buffer image = make_image(f);
    struct slice walk = buffer_slice(&image);

    while (walk.size > 0) {
        assert_int_equal(
            image_reader_feed(reader, take_piece(&walk), search_record, &search, &f->error),
            STATUS_OK);
    }
    assert_true(image_reader_is_done(reader));
    image_reader_close(reader);
    buffer_close(&image);
    return search.found;
}

/* The state is what an image of it holds, as after a restore or a state transfer. */
static void go_on_from_image(struct state_fixture *f)
{
    struct buffer image = make_image(f);
    struct slice walk = buffer_slice(&image);
    struct image_import *import;
    char directory[sizeof f->directory + 8];

    (void)snprintf(directory, sizeof directory, "%s.new", f->directory);
    assert_int_equal(image_import_open(directory, &import, &f->error), STATUS_OK);
    while (walk.size > 0) {
        assert_int_equal(image_import_feed(import, take_piece(&walk), &f->error), STATUS_OK);
    }
    assert_true(image_import_is_done(import));
    image_import_close(import);
    buffer_close(&image);
    state_close(f);
    assert_int_equal(files_replace(directory, f->directory, &f->error), STATUS_OK);
    state_open(f);
}

/* --- Tests --- */

static void a_user_goes_with_all_that_is_his(void **state)
{
    struct state_fixture *f = *state;
    struct namespace_counters before;
    struct namespace_counters after;
    struct erasure_row row;
    uint64_t id;

    fill(f, "other", OTHER, 5);
    assert_int_equal(put_item(f, "nobody's", NULL).first.outcome, OUTCOME_CREATED);
    before = state_counters(f);
    fill(f, "x", USER, 30);
    id = begin_erasure(f, USER);
    assert_true(state_maintain(f, 20) > 10);

    after = state_counters(f);
    assert_memory_equal(&after, &before, sizeof before);
    row = erasure_of(f, id);
    assert_int_equal(row.user_id.size, 0);
    assert_int_equal(row.purged_at_ms, f->now_ms);
    assert_int_equal(row.sessions, 30);
    assert_int_equal(row.items, 30);
    assert_int_equal(row.tasks, 30);
    assert_int_equal(row.schedules, 30);
    assert_int_equal(state_count(f, KEY_SCHEDULE), 5);
    assert_int_equal(state_count(f, KEY_TASK), 5);
    assert_int_equal(state_count(f, KEY_EVENT), 5);
    assert_int_equal(state_count(f, KEY_PURGE), 0);
}

static void who_is_unknown_is_erased_at_once(void **state)
{
    struct state_fixture *f = *state;
    struct erasure_row row;
    uint64_t id;

    fill(f, "other", OTHER, 3);
    id = begin_erasure(f, "Jor");
    state_maintain(f, 500);
    row = erasure_of(f, id);
    assert_int_equal(row.purged_at_ms, f->now_ms);
    assert_int_equal(row.sessions + row.items + row.tasks + row.schedules, 0);
    assert_int_equal(state_counters(f).items, 3);
}

/* Each request answers for what was written before it. */
static void the_same_user_can_be_erased_again_meanwhile(void **state)
{
    struct state_fixture *f = *state;
    const struct operation step = {.kind = OPERATION_MAINTAIN, .maintain = {.max_records = 10}};
    uint64_t first;
    uint64_t second;
    uint64_t third;

    fill(f, "x", USER, 30);
    fill(f, "other", OTHER, 3);
    first = begin_erasure(f, USER);
    while (erasure_of(f, first).items == 0) {
        (void)state_operate(f, &step);
    }
    assert_int_equal(erasure_of(f, first).purged_at_ms, 0);
    /* The walk has passed this key. */
    assert_int_equal(put_item(f, "a", USER).first.outcome, OUTCOME_CREATED);
    second = begin_erasure(f, USER);
    third = begin_erasure(f, OTHER);
    state_maintain(f, 40);

    assert_int_equal(erasure_of(f, first).items, 30);
    assert_int_equal(erasure_of(f, second).items, 1);
    assert_int_equal(erasure_of(f, third).items, 3);
    assert_int_equal(state_counters(f).bytes, 0);
}

static void it_goes_on_after_a_restart(void **state)
{
    struct state_fixture *f = *state;
    const struct operation step = {.kind = OPERATION_MAINTAIN, .maintain = {.max_records = 30}};
    unsigned restarts = 0;
    uint64_t id;

    fill(f, "x", USER, 40);
    id = begin_erasure(f, USER);
    while (erasure_of(f, id).purged_at_ms == 0) {
        state_flush(f);
        state_reopen(f);
        restarts++;
        (void)state_operate(f, &step);
    }
    assert_true(restarts > 5);
    assert_int_equal(erasure_of(f, id).items, 40);
    assert_int_equal(state_counters(f).bytes, 0);
}

static void a_snapshot_that_was_taken_meanwhile_goes_on(void **state)
{
    struct state_fixture *f = *state;
    const struct operation step = {.kind = OPERATION_MAINTAIN, .maintain = {.max_records = 30}};
    uint64_t id;

    fill(f, "x", USER, 40);
    id = begin_erasure(f, USER);
    while (erasure_of(f, id).sessions == 0) {
        (void)state_operate(f, &step);
    }
    go_on_from_image(f);
    assert_int_equal(erasure_of(f, id).purged_at_ms, 0);
    state_maintain(f, 30);
    assert_int_equal(erasure_of(f, id).items, 40);
    assert_int_equal(state_counters(f).bytes, 0);
}

static void a_deleted_namespace_ends_its_erasures(void **state)
{
    struct state_fixture *f = *state;
    struct operation operation = {.kind = OPERATION_NAMESPACE_PUT,
                                  .ns = {.name = slice_of_string("team")}};
    struct operation item = item_put("k", "1");
    struct operation request = erase(USER);
    struct command command = {
        .ns = slice_of_string("team"), .n_operations = 1, .operations = &item};

    item.item.user_id = given_text(USER);
    (void)state_operate(f, &operation);
    (void)state_execute(f, &command);
    command.operations = &request;
    (void)state_execute(f, &command);
    operation.kind = OPERATION_NAMESPACE_DELETE;
    (void)state_operate(f, &operation);
    state_maintain(f, 10);
    assert_int_equal(state_count(f, KEY_ERASURE), 0);
    assert_int_equal(state_count(f, KEY_PURGE), 0);
    assert_int_equal(state_count(f, KEY_ITEM), 0);
}

/* Large values are looked at in small steps, too. */
static void large_items_make_short_steps(void **state)
{
    static uint8_t value[2u << 20];
    struct state_fixture *f = *state;
    struct operation item = {.kind = OPERATION_ITEM_PUT,
                             .item = {.content = CONTENT_BYTES,
                                      .content_type = slice_of_string("text/plain"),
                                      .value = slice_of(value, sizeof value)}};
    char key[8];

    for (unsigned i = 0; i < 24; i++) {
        (void)snprintf(key, sizeof key, "k%u", i);
        item.item.key = slice_of_string(key);
        (void)state_operate(f, &item);
    }
    (void)begin_erasure(f, USER);
    assert_in_range(state_maintain(f, 500), 3, 6);
}

/* Workers go on with sessions and tasks that were theirs, and with those of others. */
static void work(struct state_fixture *f, unsigned round)
{
    struct operation step = {.kind = OPERATION_TASK_PROGRESS,
                             .task = {.value = slice_of_string("\"secret\"")}};
    char id[32];

    (void)snprintf(id, sizeof id, "x%u", round % 50);
    (void)append(f, id);
    step.task.id = slice_of_string(id);
    (void)state_operate(f, &step);
    (void)snprintf(id, sizeof id, "new%u", round);
    (void)put_session(f, id, OTHER);
    (void)put_item(f, id, OTHER);
}

static void a_user_who_was_erased_while_workers_write_leaves_no_trace(void **state)
{
    struct state_fixture *f = *state;
    const struct operation step = {.kind = OPERATION_MAINTAIN, .maintain = {.max_records = 50}};
    struct operation keyed = item_put(USER "'s", "\"secret\"");
    struct command command = {.ns = slice_of_string("default"),
                              .idempotency_key = slice_of_string("key"),
                              .n_operations = 1,
                              .operations = &keyed};
    struct erasure_row row;
    unsigned rounds = 0;
    uint64_t id;

    fill(f, "x", USER, 50);
    keyed.item.user_id = given_text(USER);
    (void)state_execute(f, &command);
    assert_true(find_in_image(f, USER) > 200);
    id = begin_erasure(f, USER);
    do {
        work(f, rounds++);
        f->now_ms += 5;
        (void)state_operate(f, &step);
        row = erasure_of(f, id);
    } while (row.purged_at_ms == 0);
    assert_true(rounds > 10);
    assert_int_equal(row.items, 51);

    /* The answer to the request with a key, and the change log. */
    assert_true(find_in_image(f, USER) > 0);
    f->now_ms = erasure_traces_until_ms(&row);
    state_maintain(f, 500);
    assert_int_equal(find_in_image(f, USER), 0);
    assert_true(find_in_image(f, OTHER) > 0);
    assert_int_equal(state_count(f, KEY_TOMBSTONE), 0);
    assert_int_equal(erasure_of(f, id).sessions, 50);
}

static void it_is_forgotten_after_all_archives(void **state)
{
    struct state_fixture *f = *state;

    (void)begin_erasure(f, USER);
    state_maintain(f, 500);
    f->now_ms += LIMIT_ERASURE_MS;
    state_maintain(f, 500);
    assert_int_equal(state_count(f, KEY_ERASURE), 0);
}

/* --- Tasks --- */

static void create(struct execution_fixture *f, struct new_task task, const char *user)
{
    task.user_id = slice_of_string(user);
    create_task(f, task);
}

static void a_worker_hears_that_its_task_is_gone_and_others_go_on(void **state)
{
    struct execution_fixture *f = *state;
    const struct operation operation = erase(USER);
    struct hands hands = {0};
    struct polled_ids polled;
    struct new_task join[] = {task_new("join"), task_new("blocker")};
    uint64_t worker = worker_register(f, "w");
    uint64_t epoch;

    create(f, task_in_lane("running", "lane"), USER);
    create(f, task_in_lane("behind", "lane"), OTHER);
    join[1].user_id = slice_of_string(USER);
    join[1].blocks = slice_of_string("join");
    join[1].run_at_ms = f->now_ms + 1000000;
    assert_int_equal(create_tasks(f, join, 2), OUTCOME_CREATED);
    epoch = worker_take(f, "w", worker, &hands, "running");
    assert_int_equal(execution_run(f, &operation), OUTCOME_ACCEPTED);
    execution_maintain_all(f);

    tasks_check_records(f);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "running", epoch), OUTCOME_NOT_FOUND);
    assert_int_equal(worker_poll(f, "w", worker, &hands, 8, false, &polled), OUTCOME_OK);
    assert_int_equal(polled.n_stops, 1);
    assert_string_equal(polled.stops[0], "running");
    assert_int_equal(polled.n_tasks, 2);
    tasks_check_records(f);
}

int main(void)
{
#define WITH_STATE(test) cmocka_unit_test_setup_teardown(test, state_setup, state_teardown)
    const struct CMUnitTest tests[] = {
        WITH_STATE(a_user_goes_with_all_that_is_his),
        WITH_STATE(who_is_unknown_is_erased_at_once),
        WITH_STATE(the_same_user_can_be_erased_again_meanwhile),
        WITH_STATE(it_goes_on_after_a_restart),
        WITH_STATE(a_snapshot_that_was_taken_meanwhile_goes_on),
        WITH_STATE(a_deleted_namespace_ends_its_erasures),
        WITH_STATE(large_items_make_short_steps),
        WITH_STATE(a_user_who_was_erased_while_workers_write_leaves_no_trace),
        WITH_STATE(it_is_forgotten_after_all_archives),
        cmocka_unit_test_setup_teardown(a_worker_hears_that_its_task_is_gone_and_others_go_on,
                                        execution_fixture_setup, execution_fixture_teardown),
    };

    return cmocka_run_group_tests_name("erasure", tests, NULL, NULL);
}
