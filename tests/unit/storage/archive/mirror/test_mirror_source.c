/* What a mirror is told of a state that changes while it is read: rounds of the change log, and the
 * walk over all of it. A model of the tables takes what comes as PostgreSQL would, and is compared
 * with the state. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/core/limits.h"
#include "storage/archive/mirror/mirror_transaction.h"
#include "storage/archive/mirror/mirror_walk.h"
#include "storage/schema/feature.h"
#include "storage/schema/import/record.h"
#include "storage/state/change.h"
#include "tests/lib/base/deadline.h"
#include "tests/lib/archive/mirror_model.h"
#include "tests/lib/storage/state.h"
#include "tests/lib/storage/state_work.h"

#define SEEDS       25
#define STEPS       120
#define MANY_EVENTS 600
#define BUSY_VIEWS  100 /* A walk cannot end while changes come faster than its rounds take them. */

struct fixture {
    struct state_fixture *state;
    struct mirror_model model;
    struct mirror_end position; /* Of the model. */
    struct mirror_limits limits;
    uint64_t random;
    /* Of 10 views, so many are followed by work before the next. */
    unsigned disturbance;
    unsigned n_views;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    *state = f;
    f->state = state_new();
    mirror_model_open(&f->model);
    f->limits = (struct mirror_limits){.objects = MIRROR_ROUND_OBJECTS,
                                       .revisions = MIRROR_ROUND_REVISIONS,
                                       .bytes = MIRROR_VIEW_BYTES};
    f->random = test_seed();
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    mirror_model_close(&f->model);
    state_free(f->state);
    free(f);
    return 0;
}

static void disturb(struct fixture *f)
{
    if (random_next(&f->random) % 10 < f->disturbance) {
        state_work(f->state, &f->random, 1 + (unsigned)(random_next(&f->random) % 4));
    }
}

/* One round, in as many views as it takes. */
static enum status try_round(struct fixture *f)
{
    struct mirror_round *round =
        mirror_round_open(f->position.revision, f->position.time_ms, &f->limits);
    enum status status = STATUS_OK;
    bool is_done = false;

    while (status == STATUS_OK && !is_done) {
        f->n_views++;
        status = mirror_round_read(round, state_view(f->state), &f->model.sink, &is_done);
        state_view_end(f->state);
        disturb(f);
    }
    if (status == STATUS_OK) {
        mirror_round_end(round, &f->position);
    }
    mirror_round_close(round);
    return status;
}

static void run_round(struct fixture *f)
{
    assert_int_equal(try_round(f), STATUS_OK);
}

/* @between is called after each of the first views. */
static void walk_with(struct fixture *f, void (*between)(struct fixture *f))
{
    struct mirror_walk *walk = mirror_walk_open(&f->limits);
    bool is_done = false;

    for (unsigned i = 0; !is_done; i++) {
        f->n_views++;
        assert_int_equal(mirror_walk_read(walk, state_view(f->state), &f->model.sink, &is_done),
                         STATUS_OK);
        state_view_end(f->state);
        if (i < BUSY_VIEWS) {
            between(f);
        }
    }
    mirror_walk_end(walk, &f->position);
    mirror_walk_close(walk);
}

static void walk_all(struct fixture *f)
{
    walk_with(f, disturb);
}

/* The model is what the state is, but for what has expired and was not removed yet. */
static void check_model(struct fixture *f)
{
    struct view *view = state_view(f->state);
    json_t *expected = mirror_rows_of_state(view);
    json_t *found = json_deep_copy(f->model.rows);
    uint64_t revision = view->state->revision;
    char why[2048];
    bool do_match;

    mirror_rows_drop_expired(found, view->state->time_ms);
    do_match = mirror_rows_match(expected, found, why, sizeof why);
    json_decref(found);
    json_decref(expected);
    state_view_end(f->state);
    assert_int_equal(f->position.revision, revision);
    if (!do_match) {
        fail_msg("revision %llu: %s", (unsigned long long)revision, why);
    }
}

/* Until the model is exact. */
static void catch_up(struct fixture *f)
{
    unsigned disturbance = f->disturbance;

    f->disturbance = 0;
    do {
        run_round(f);
    } while (f->position.revision != f->position.newest_revision);
    f->disturbance = disturbance;
}

static void draw_limits(struct fixture *f)
{
    f->limits.objects = 1 + random_next(&f->random) % 6;
    f->limits.revisions = 1 + random_next(&f->random) % 12;
    f->limits.bytes = 1 + random_next(&f->random) % 3000;
    f->disturbance = (unsigned)(random_next(&f->random) % 10);
}

/* --- Rounds --- */

static void rounds_that_begin_with_nothing_give_the_state(void **state)
{
    struct fixture *f = *state;

    state_work(f->state, &f->random, 200);
    catch_up(f);

    check_model(f);
    assert_true(mirror_rows_count(f->model.rows, "namespaces") > 0);
}

/* Whenever a round says that it is exact, the model is the state, whatever happened on the way. */
static void rounds_in_a_state_that_changes_give_the_state(void **state)
{
    struct fixture *f = *state;
    unsigned n_exact = 0;

    for (unsigned step = 0; step < STEPS * SEEDS; step++) {
        if (step % STEPS == 0) {
            draw_limits(f);
        }
        state_work(f->state, &f->random, (unsigned)(random_next(&f->random) % 4));
        run_round(f);
        if (f->position.revision == f->position.newest_revision) {
            struct view *view = state_view(f->state);
            bool is_still = view->state->revision == f->position.revision;

            state_view_end(f->state);
            if (is_still) {
                check_model(f);
                n_exact++;
            }
        }
    }
    catch_up(f);
    check_model(f);
    assert_true(n_exact > 10);
}

static void a_round_of_nothing_is_done_at_once(void **state)
{
    struct fixture *f = *state;
    uint64_t revision;

    state_work(f->state, &f->random, 20);
    catch_up(f);
    revision = f->position.revision;
    f->n_views = 0;
    f->model.n_events = 0;
    run_round(f);

    assert_int_equal(f->n_views, 1);
    assert_int_equal(f->position.revision, revision);
    assert_int_equal(f->position.newest_revision, revision);
}

static void a_round_ends_where_it_has_enough(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < 10; i++) {
        char key[8];

        (void)snprintf(key, sizeof key, "k%u", i);
        state_work_put_item(f->state, key, "1");
    }
    f->limits.objects = 3;
    f->position = (struct mirror_end){.revision = 1};
    run_round(f);
    assert_int_equal(f->position.revision, 4);
    assert_int_equal(f->position.newest_revision, 11);
    assert_int_equal(mirror_rows_count(f->model.rows, "items"), 3);

    f->limits = (struct mirror_limits){.objects = 100, .revisions = 2, .bytes = 1 << 20};
    run_round(f);
    assert_int_equal(f->position.revision, 6);
}

static void what_changed_often_comes_once(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < 10; i++) {
        state_work_put_item(f->state, "k", i == 9 ? "9" : "1");
    }
    run_round(f);

    assert_int_equal(f->model.n_items, 1);
    check_model(f);
}

/* --- Logs --- */

static void of_a_long_log_only_what_is_new_is_read(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < MANY_EVENTS; i++) {
        state_work_append(f->state, "s", 1);
    }
    f->state->now_ms += 1000;
    state_work_put_item(f->state, "k", "1"); /* The position has a later time than they. */
    catch_up(f);
    assert_int_equal(f->model.n_events, MANY_EVENTS);
    f->model.n_events = 0;
    f->state->now_ms += 1000;
    state_work_append(f->state, "s", 2);
    run_round(f);

    assert_int_equal(f->model.n_events, 2);
    check_model(f);
}

static void a_log_that_is_too_long_for_one_view_comes_in_parts(void **state)
{
    struct fixture *f = *state;
    unsigned most = 0;
    unsigned before;
    struct mirror_round *round;
    bool is_done = false;

    for (unsigned i = 0; i < MANY_EVENTS; i++) {
        state_work_append(f->state, "s", 1);
    }
    f->limits.bytes = 4096;
    round = mirror_round_open(0, 0, &f->limits);
    while (!is_done) {
        before = f->model.n_events;
        assert_int_equal(mirror_round_read(round, state_view(f->state), &f->model.sink, &is_done),
                         STATUS_OK);
        state_view_end(f->state);
        most = f->model.n_events - before > most ? f->model.n_events - before : most;
    }
    mirror_round_end(round, &f->position);
    mirror_round_close(round);

    assert_in_range(most, 2, 30);
    assert_int_equal(f->model.n_events, MANY_EVENTS);
    check_model(f);
}

static void what_is_rewound_and_trimmed_is_cut(void **state)
{
    struct fixture *f = *state;

    state_work_append(f->state, "s", 10);
    f->state->now_ms += 10;
    state_work_put_item(f->state, "k", "1");
    catch_up(f);
    f->state->now_ms += 10;
    state_work_cut(f->state, "s", true, 7);  /* 8 to 10 are gone, ... */
    state_work_append(f->state, "s", 2);     /* ... 11 and 12 are there, ... */
    state_work_cut(f->state, "s", false, 3); /* ... and 1 and 2 are gone. */
    f->model.n_events = 0;
    run_round(f);

    check_model(f);
    assert_int_equal(f->model.n_events, 2);
    assert_int_equal(mirror_rows_count(f->model.rows, "events"), 7);
}

/* All at the same time of the cluster: those that are there already come again, and no other is
 * lost. */
static void events_of_the_same_time_are_all_there(void **state)
{
    struct fixture *f = *state;

    state_work_append(f->state, "s", 3);
    catch_up(f);
    state_work_append(f->state, "s", 2);
    state_work_cut(f->state, "s", true, 4);
    run_round(f);

    check_model(f);
    assert_int_equal(mirror_rows_count(f->model.rows, "events"), 4);
}

static void a_session_that_is_made_anew_loses_its_events(void **state)
{
    struct fixture *f = *state;

    state_work_append_expiring(f->state, "s", 3, 100);
    catch_up(f);
    f->state->now_ms += 200; /* It has expired; nobody has removed it. */
    state_work_append(f->state, "s", 1);
    run_round(f);

    check_model(f);
    assert_int_equal(mirror_rows_count(f->model.rows, "events"), 1);
}

/* --- Namespaces --- */

static void a_namespace_that_is_made_anew_is_empty(void **state)
{
    struct fixture *f = *state;

    state_work_namespace(f->state, "x", true);
    state_work_put_item_in(f->state, "x", "k", "1");
    catch_up(f);
    assert_int_equal(mirror_rows_count(f->model.rows, "items"), 1);
    state_work_put_item_in(f->state, "x", "l", "1");
    state_work_namespace(f->state, "x", false);
    state_work_namespace(f->state, "x", true);
    state_work_put_item_in(f->state, "x", "m", "1");
    run_round(f);

    check_model(f);
    assert_int_equal(mirror_rows_count(f->model.rows, "items"), 1);
}

/* --- The end of the change log, and the walk --- */

static void changes_that_are_not_there_any_more_are_told(void **state)
{
    struct fixture *f = *state;

    state_work(f->state, &f->random, 50);
    f->state->now_ms += 2 * LIMIT_CHANGES_MS;
    state_work_put_item(f->state, "k", "1");
    state_maintain(f->state, 500);
    state_work_put_item(f->state, "k", "2");
    f->position.revision = 1;

    assert_int_equal(try_round(f), STATUS_NOT_FOUND);
}

static void a_position_behind_the_state_is_told(void **state)
{
    struct fixture *f = *state;

    state_work_put_item(f->state, "k", "1");
    f->position.revision = 1000;
    assert_int_equal(try_round(f), STATUS_MISMATCH);
}

static void a_walk_gives_the_state(void **state)
{
    struct fixture *f = *state;

    state_work(f->state, &f->random, 300);
    walk_all(f);

    assert_int_equal(f->position.revision, f->position.newest_revision);
    check_model(f);
}

static void a_walk_over_nothing_ends(void **state)
{
    struct fixture *f = *state;

    walk_all(f);
    check_model(f);
}

static void a_walk_and_the_changes_since_give_a_state_that_changed(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < 4 * SEEDS; i++) {
        state_work(f->state, &f->random, 40);
        draw_limits(f);
        mirror_model_clear(&f->model);
        walk_all(f);
        run_round(f);
        catch_up(f);
        check_model(f);
    }
}

/* The last session of a list, whose log is cut off when the list is at its end. */
static void a_walk_takes_long_logs_in_parts(void **state)
{
    struct fixture *f = *state;

    state_work_append(f->state, "r", 100);
    state_work_append(f->state, "s", 200);
    state_work_put_item(f->state, "k", "1");
    f->limits.bytes = 3000;
    walk_all(f);

    assert_true(f->n_views > 15);
    assert_int_equal(f->model.n_events, 300);
    check_model(f);
}

static void append_to_both(struct fixture *f)
{
    state_work_append(f->state, "r", 1);
    state_work_append(f->state, "s", 1);
}

static void append_and_age(struct fixture *f)
{
    if (f->n_views % 4 == 0) {
        f->state->now_ms += LIMIT_CHANGES_MS / 2;
        append_to_both(f);
        (void)state_maintain(f->state, 500);
    }
}

/* Two sessions that take more than 20 views, and are older than the walk. */
static void prepare_long_walk(struct fixture *f)
{
    state_work_append(f->state, "r", 200);
    state_work_append(f->state, "s", 200);
    f->state->now_ms += 10;
    state_work_put_item(f->state, "k", "1");
    f->limits.bytes = 3000;
}

static void a_walk_may_last_longer_than_the_change_log(void **state)
{
    struct fixture *f = *state;

    prepare_long_walk(f);
    walk_with(f, append_and_age);
    catch_up(f);

    assert_true(f->state->now_ms > STATE_START_MS + 3 * LIMIT_CHANGES_MS);
    check_model(f);
}

static void append_quickly(struct fixture *f)
{
    f->state->now_ms++;
    append_to_both(f);
}

static void a_walk_stays_within_a_round_of_the_state(void **state)
{
    struct fixture *f = *state;

    prepare_long_walk(f);
    f->limits.revisions = 8;
    walk_with(f, append_quickly);

    assert_in_range(f->position.newest_revision - f->position.revision, 0, 7);
    catch_up(f);
    check_model(f);
}

/* Import a session with events that are older than every position of the mirror. */
static void import_old_session(struct fixture *f, enum import_mode mode, uint64_t n_events)
{
    const struct slice id = slice_of_string("imported");
    struct operation operation = {
        OPERATION_IMPORT_BEGIN,
        .import_begin = {slice_of_string("default"), mode, .with_erased = true, .is_foreign = true}};
    struct import_record record = {
        IMPORT_EVENT,
        .event = {.session_id = id,
                  .row = {.type = id, .data = slice_of_string("1"), .created_at_ms = 1000}}};
    struct buffer records = BUFFER_EMPTY;
    struct state_answer answer = state_operate(f->state, &operation);
    uint64_t import_id = answer.result.revision;

    assert_int_equal(answer.first.outcome, OUTCOME_CREATED);
    while (record.event.row.seq++ < n_events) {
        import_record_encode(&record, &records);
    }
    record = (struct import_record){IMPORT_SESSION, .session = {.id = id}};
    record.replaces = mode == IMPORT_MERGE ? import_id - 2 : 0;
    import_record_encode(&record, &records);
    operation =
        (struct operation){OPERATION_IMPORT_PUT, .import = {import_id, 1, buffer_slice(&records)}};
    assert_int_equal(state_operate(f->state, &operation).first.outcome, OUTCOME_OK);
    operation = (struct operation){OPERATION_IMPORT_END, .import = {.id = import_id}};
    assert_int_equal(state_operate(f->state, &operation).first.outcome, OUTCOME_OK);
    buffer_close(&records);
}

static uint64_t lag_of(struct fixture *f)
{
    struct mirror_transaction transaction = {.store = f->state->store};
    uint64_t lag;

    state_commit(f->state);
    mirror_transaction_open(&transaction);
    assert_int_equal(mirror_transaction_look(&transaction, &f->state->error), STATUS_OK);
    lag = mirror_transaction_lag(&transaction, f->position.revision);
    mirror_transaction_close(&transaction);
    return lag;
}

static void rounds_follow_a_jump_and_read_imported_logs_whole(void **state)
{
    struct fixture *f = *state;
    struct operation raise = {OPERATION_FEATURE_RAISE, .feature_level = FEATURE_LEVEL};

    state_work(f->state, &f->random, 100);
    (void)state_operate(f->state, &raise);
    catch_up(f);
    f->limits.revisions = 3;

    import_old_session(f, IMPORT_REPLACE, 5);
    assert_int_equal(lag_of(f), 3);
    run_round(f);
    check_model(f);
    assert_true(f->position.revision > STATE_START_MS);

    f->model.n_events = 0;
    import_old_session(f, IMPORT_MERGE, 3);
    run_round(f);
    check_model(f);
    assert_int_equal(f->model.n_events, 3);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(rounds_that_begin_with_nothing_give_the_state),
        TEST(rounds_in_a_state_that_changes_give_the_state),
        TEST(a_round_of_nothing_is_done_at_once),
        TEST(a_round_ends_where_it_has_enough),
        TEST(what_changed_often_comes_once),
        TEST(of_a_long_log_only_what_is_new_is_read),
        TEST(a_log_that_is_too_long_for_one_view_comes_in_parts),
        TEST(what_is_rewound_and_trimmed_is_cut),
        TEST(events_of_the_same_time_are_all_there),
        TEST(a_session_that_is_made_anew_loses_its_events),
        TEST(a_namespace_that_is_made_anew_is_empty),
        TEST(rounds_follow_a_jump_and_read_imported_logs_whole),
        TEST(changes_that_are_not_there_any_more_are_told),
        TEST(a_position_behind_the_state_is_told),
        TEST(a_walk_gives_the_state),
        TEST(a_walk_over_nothing_ends),
        TEST(a_walk_and_the_changes_since_give_a_state_that_changed),
        TEST(a_walk_takes_long_logs_in_parts),
        TEST(a_walk_may_last_longer_than_the_change_log),
        TEST(a_walk_stays_within_a_round_of_the_state),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
