/* Imported agents, tasks and schedules. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#include "storage/schema/tasks/result.h"
#include "storage/tasks/agent.h"
#include "storage/tasks/schedule.h"
#include "tests/lib/storage/import_fixture.h"
#include "tests/lib/storage/task_fixture.h"

#define TASK(id, fields) "{'kind':'task','agent_id':'a','id':'" id "'" fields "}\n"
#define SCHEDULE(id, fields)                                                                       \
    "{'kind':'schedule','cron':'* * * * *','task':{'agent_id':'a'},'id':'" id "'" fields "}\n"
#define MINUTE_MS 60000u

/* One worker takes and completes tasks, one at a time, until it gets none. */
static void run_all(struct import_fixture *f, struct buffer *ids)
{
    struct operation poll = {OPERATION_POLL,
                             .poll = {slice_of_string("a"), slice_of_string("w"), .take = 1}};
    struct polled polled;

    import_do(f, (struct operation){OPERATION_INSTANCE_REGISTER,
                                    .instance = {.agent_id = poll.poll.agent_id,
                                                 .id = poll.poll.instance_id,
                                                 .ttl_ms = TASK_LEASE_MS,
                                                 .metadata = slice_of_string("{}")}});
    poll.poll.epoch = f->answer.result.revision;
    for (import_do(f, poll); polled_next(&f->answer.first.row, &polled); import_do(f, poll)) {
        buffer_append_slice(ids, polled.id);
        f->state->now_ms++;
        import_do(f, (struct operation){OPERATION_TASK_COMPLETE,
                                        .task = {.id = polled.id, .epoch = polled.row.epoch}});
    }
}

static void assert_run(struct import_fixture *f, const char *expected)
{
    struct buffer ids = BUFFER_EMPTY;

    run_all(f, &ids);
    buffer_append_byte(&ids, '\0');
    assert_string_equal((const char *)ids.data, expected);
    buffer_close(&ids);
}

static struct operation on_task(enum operation_kind kind, const char *id, uint64_t epoch)
{
    return (struct operation){kind, .task = {.id = slice_of_string(id), .epoch = epoch}};
}

static void a_running_task_is_queued_again_and_its_worker_is_fenced(void **state)
{
    struct import_fixture *f = *state;
    struct task_row row;

    import_whole(f, IMPORT_CREATE,
                 TASK("r", ",'status':'running','attempt':3,'max_attempts':3,'epoch':50,"
                           "'holder':'a/w','timeout_ms':5,'started_at':" IMPORT_HOUR_AGO)
                     TASK("c", ",'status':'running','attempt':1,'cancelling':true"));
    import_wait_ms(f, MINUTE_MS);
    row = import_task_row(f, "r");
    assert_int_equal(row.status, TASK_QUEUED);
    assert_int_equal(row.attempt, 2);
    assert_int_equal(row.epoch, 0);
    assert_int_equal(row.holder.size, 0);
    assert_int_equal(import_run(f, on_task(OPERATION_TASK_COMPLETE, "r", 50)), OUTCOME_FENCED);
    row = import_task_row(f, "c");
    assert_int_equal(row.status, TASK_CANCELLED);
    assert_true(row.attempts_bytes > 0);
    assert_run(f, "r");
}

static void the_time_that_a_task_has_waited_counts(void **state)
{
    struct import_fixture *f = *state;

    import_whole(f, IMPORT_CREATE,
                 TASK("a", ",'run_at':" IMPORT_MINUTE_AGO) TASK("b", ",'priority':2")
                     TASK("c", ",'run_at':" IMPORT_IN_MINUTE)
                         TASK("d", ",'run_at':" IMPORT_MONTH_AGO) TASK("e", "") TASK("f", ""));
    assert_run(f, "dbaef");
    import_wait_ms(f, MINUTE_MS);
    assert_run(f, "c");
}

static void lanes_fill_in_the_order_of_creation(void **state)
{
    struct import_fixture *f = *state;

    import_begin(f, IMPORT_CREATE);
    import_lines(f, TASK("a", ",'lane':'l','status':'running'") TASK("b", ",'lane':'l'"));
    import_lines(f,
                 TASK("c", ",'lane':'l','priority':9") TASK("d", ",'lane':'l','status':'failed'"));
    import_end(f);
    assert_run(f, "abc");
}

static void a_task_keeps_its_lane_during_its_backoff(void **state)
{
    struct import_fixture *f = *state;

    import_whole(f, IMPORT_CREATE,
                 TASK("a", ",'lane':'l','attempt':1,'run_at':" IMPORT_IN_MINUTE)
                     TASK("b", ",'lane':'l'") TASK("c", ",'lane':'m','run_at':" IMPORT_IN_MINUTE)
                         TASK("d", ",'lane':'m'"));
    assert_run(f, "d");
    import_wait_ms(f, MINUTE_MS);
    assert_run(f, "acb");
}

static void a_join_waits_for_its_unfinished_parts(void **state)
{
    struct import_fixture *f = *state;

    import_begin(f, IMPORT_CREATE);
    import_lines(f, TASK("j", ",'lane':'l','blocked_by':7,'priority':9"));
    import_lines(f, TASK("a", ",'blocks':'j','status':'succeeded'")
                        TASK("b", ",'blocks':'j','lane':'l'")
                            TASK("c", ",'blocks':'j','status':'running'"));
    import_end(f);
    assert_int_equal(import_task_row(f, "j").blocked_by, 2);
    assert_run(f, "bcj");
}

static void parts_may_come_before_their_join(void **state)
{
    struct import_fixture *f = *state;

    import_whole(f, IMPORT_CREATE,
                 TASK("a", ",'blocks':'j'") TASK("b", ",'blocks':'j','status':'cancelled'")
                     TASK("j", ",'blocks':'k','priority':8") TASK("k", ",'priority':9")
                         TASK("c", ",'blocks':'j'"));
    assert_int_equal(import_task_row(f, "j").blocked_by, 2);
    assert_run(f, "acjk");
}

static void a_task_that_blocks_itself_or_none_just_runs(void **state)
{
    struct import_fixture *f = *state;

    import_whole(f, IMPORT_CREATE,
                 TASK("a", ",'blocks':'a'") TASK("b", ",'blocks':'none'")
                     TASK("j", ",'status':'succeeded'") TASK("c", ",'blocks':'j'"));
    assert_run(f, "abc");
}

/* Each of @n tasks blocks the next, and the last one blocks the first. Gives how many can start. */
static uint64_t import_cycle(struct import_fixture *f, unsigned n)
{
    import_begin(f, IMPORT_REPLACE);
    for (unsigned i = 0; i < n; i++) {
        char line[128];

        (void)snprintf(line, sizeof line, TASK("t%u", ",'blocks':'t%u'"), i, (i + 1) % n);
        import_lines(f, line);
    }
    import_end(f);
    import_wait_ms(f, 0);
    return state_count(f->state, KEY_TASK_READY);
}

static void the_last_task_of_a_cycle_blocks_nothing(void **state)
{
    struct import_fixture *f = *state;

    import_whole(f, IMPORT_CREATE,
                 TASK("a", ",'blocks':'c'") TASK("b", ",'blocks':'a'") TASK("c", ",'blocks':'b'"));
    assert_run(f, "bac");
    assert_int_equal(import_cycle(f, 2), 1);
    assert_int_equal(import_cycle(f, LIMIT_IMPORT_CYCLE_TASKS), 1);

    assert_int_equal(import_cycle(f, LIMIT_IMPORT_CYCLE_TASKS + 1), 0);
    import_do(f, on_task(OPERATION_TASK_CANCEL, "t0", 0));
    assert_int_equal(state_count(f->state, KEY_TASK_READY), 1);
}

static void a_cancelled_join_still_waits_when_it_is_retried(void **state)
{
    struct import_fixture *f = *state;

    import_whole(f, IMPORT_CREATE,
                 TASK("j", ",'status':'cancelled','priority':9") TASK("a", ",'blocks':'j'"));
    import_do(f, on_task(OPERATION_TASK_RETRY, "j", 0));
    assert_run(f, "aj");
}

static uint64_t draw(uint64_t *seed, uint64_t n)
{
    *seed = *seed * 6364136223846793005u + 1442695040888963407u;
    return (*seed >> 33) % n;
}

/* A task blocks only one with an earlier letter, so none waits for itself. */
static void import_random_task(struct import_fixture *f, uint64_t *seed, const char *letters,
                               size_t nth)
{
    struct import_record record = {IMPORT_TASK, .task.row.agent_id = slice_of_string("a")};
    struct task_row *row = &record.task.row;

    row->id = slice_of(&letters[nth], 1);
    row->lane = slice_of(&letters[draw(seed, 2)], draw(seed, 4) > 0 ? 1 : 0);
    if (nth > 0 && draw(seed, 2) == 0) {
        row->blocks = slice_of(&letters[draw(seed, nth)], 1);
    }
    row->status = draw(seed, 2) == 0 ? TASK_QUEUED : (enum task_status)draw(seed, TASK_STATUSES);
    row->parallel = 1 + draw(seed, 3);
    row->priority = draw(seed, 2);
    row->attempt = draw(seed, 3);
    row->max_attempts = 1;
    row->retention_ms = draw(seed, 3) * MINUTE_MS;
    row->run_at_ms = f->state->now_ms - 5 + draw(seed, 10);
    row->cancelled_at_ms = draw(seed, 2);
    import_one(f, &record);
}

static void any_tasks_in_any_order_all_run(void **state)
{
    static const char letters[] = "abcdefghijklmnopq";
    const size_t n = sizeof letters - 1; /* A prime: each stride reaches all of them. */
    struct import_fixture *f = *state;
    struct buffer ids = BUFFER_EMPTY;
    uint64_t seed = 1;

    for (size_t round = 0; round < 200; round++) {
        uint64_t n_queued;

        import_begin(f, IMPORT_REPLACE);
        for (size_t i = 0; i < n; i++) {
            import_random_task(f, &seed, letters, (round + i * (1 + round % (n - 1))) % n);
            import_wait_ms(f, draw(&seed, 2));
        }
        import_end(f);
        tasks_check_all_records(state_view(f->state)->txn);
        state_view_end(f->state);
        import_wait_ms(f, MINUTE_MS);
        n_queued = import_counters(f).tasks_by_status[TASK_QUEUED];
        buffer_clear(&ids);
        run_all(f, &ids);
        assert_int_equal(ids.size, n_queued);
        import_wait_ms(f, 15 * LIMIT_TOMBSTONE_MS);
        import_wait_ms(f, 1);
        assert_int_equal(state_count(f->state, KEY_TASK), 0);
        assert_int_equal(state_count(f->state, KEY_LANE), 0);
    }
    buffer_close(&ids);
}

static struct agent_counts counts_of(struct import_fixture *f, struct agent_row *row)
{
    uint64_t ns = import_namespace(f).id;
    struct txn *txn = state_view(f->state)->txn;
    struct agent_counts counts;

    assert_int_equal(agent_read(txn, ns, slice_of_string("a"), row), STATUS_OK);
    assert_int_equal(agent_read_counts(txn, row->object_id, &counts), STATUS_OK);
    state_view_end(f->state);
    return counts;
}

#define ENDED(status, at) ",'status':'" status "','retention_ms':120000,'ended_at':" at

static void ended_tasks_are_kept_as_long_as_at_the_source(void **state)
{
    struct import_fixture *f = *state;
    struct agent_counts counts;
    struct agent_row agent;

    import_begin(f, IMPORT_CREATE);
    import_lines(f, TASK("j", "") TASK("kept", ",'blocks':'j'" ENDED("succeeded", IMPORT_MONTH_AGO))
                        TASK("old", ENDED("succeeded", IMPORT_HOUR_AGO))
                            TASK("new", ENDED("succeeded", IMPORT_MINUTE_AGO))
                                TASK("f1", ENDED("failed", IMPORT_MINUTE_AGO))
                                    TASK("f2", ENDED("failed", IMPORT_HOUR_AGO))
                                        TASK("f3", ENDED("failed", IMPORT_MONTH_AGO)));
    import_assert_skipped(f, "3 expired,7 expired");
    import_end(f);
    import_wait_ms(f, MINUTE_MS - 1);
    counts = counts_of(f, &agent);
    assert_int_equal(counts.succeeded, 2);
    assert_int_equal(counts.failed, 2);
    assert_int_equal(counts.last_failed_at_ms, STATE_START_MS - MINUTE_MS);
    import_wait_ms(f, 1);
    assert_int_equal(counts_of(f, &agent).succeeded, 1);
    import_do(f, on_task(OPERATION_TASK_CANCEL, "j", 0));
    import_wait_ms(f, 1);
    assert_int_equal(counts_of(f, &agent).succeeded, 0);
}

static void a_name_that_comes_twice_is_refused(void **state)
{
    struct import_fixture *f = *state;

    import_begin(f, IMPORT_CREATE);
    import_assert_refused(f, "{'kind':'agent','id':'a'}\n{'kind':'agent','id':'a'}", 2, "id");
    import_assert_refused(f, TASK("t", "") TASK("t", ""), 2, "id");
    import_assert_refused(f, SCHEDULE("s", "") SCHEDULE("s", ""), 2, "id");
}

static void agents_and_schedules_can_arrive_paused(void **state)
{
    struct import_fixture *f = *state;
    struct agent_row agent;

    assert_int_equal(import_try_begin(f, (struct import_begin_operation){.is_paused = true}),
                     OUTCOME_CREATED);
    import_lines(f, TASK("t", "") SCHEDULE("s", ",'next_at':" IMPORT_MINUTE_AGO));
    import_end(f);
    assert_int_equal(state_count(f->state, KEY_SCHEDULE_DUE), 0);
    assert_int_equal(counts_of(f, &agent).queued, 1);
    assert_int_equal(agent.paused_until_ms, STATE_START_MS + LIMIT_TTL_MS);
    assert_run(f, "");
}

static void a_schedule_makes_up_its_time_after_the_end(void **state)
{
    struct import_fixture *f = *state;
    struct schedule_run run = {.id = slice_of_string("s"),
                               .was_ms = STATE_START_MS - MINUTE_MS,
                               .run_ms = STATE_START_MS - MINUTE_MS,
                               .next_ms = STATE_START_MS + MINUTE_MS};
    const struct operation runs = {OPERATION_SCHEDULES_RUN, .runs = {1, &run}};

    import_begin(f, IMPORT_CREATE);
    import_lines(f, SCHEDULE("s", ",'next_at':" IMPORT_MINUTE_AGO));
    run.namespace_id = import_namespace(f).id;
    assert_int_equal(state_count(f->state, KEY_SCHEDULE_DUE), 0);
    import_do(f, runs);
    assert_int_equal(state_count(f->state, KEY_TASK), 0);
    import_end(f);
    assert_int_equal(state_count(f->state, KEY_SCHEDULE_DUE), 1);
    import_do(f, runs);
    assert_run(f, "s@2023-11-14T22:12:20Z");
}

static void maintenance_unparks_the_schedules_beyond_one_step(void **state)
{
    const unsigned n = LIMIT_MAINTENANCE_RECORDS + 3;
    struct import_fixture *f = *state;

    import_begin(f, IMPORT_CREATE);
    for (unsigned i = 0; i < n; i++) {
        char line[128];

        (void)snprintf(line, sizeof line, SCHEDULE("s%03u", ""), i); /* Fits. */
        import_lines(f, line);
    }
    import_end(f);
    assert_int_equal(state_count(f->state, KEY_SCHEDULE_DUE), LIMIT_MAINTENANCE_RECORDS);
    import_do(f, (struct operation){OPERATION_SCHEDULE_DELETE,
                                    .schedule = {.id = slice_of_string("s500")}});
    import_do(f, (struct operation){OPERATION_SCHEDULE_PATCH,
                                    .schedule = {.id = slice_of_string("s501")}});
    assert_int_equal(state_count(f->state, KEY_SCHEDULE_DUE), LIMIT_MAINTENANCE_RECORDS + 1);
    import_wait_ms(f, 1);
    assert_int_equal(state_count(f->state, KEY_SCHEDULE_DUE), n - 1);
    assert_int_equal(state_count(f->state, KEY_DUE), 0);

    import_begin(f, IMPORT_REPLACE);
    import_lines(f, SCHEDULE("s", ""));
    import_begin(f, IMPORT_REPLACE);
    import_wait_ms(f, 0);
    assert_int_equal(state_count(f->state, KEY_SCHEDULE), 0);
    assert_int_equal(state_count(f->state, KEY_SCHEDULE_DUE), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, import_setup, import_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_running_task_is_queued_again_and_its_worker_is_fenced),
        TEST(the_time_that_a_task_has_waited_counts),
        TEST(lanes_fill_in_the_order_of_creation),
        TEST(a_task_keeps_its_lane_during_its_backoff),
        TEST(a_join_waits_for_its_unfinished_parts),
        TEST(parts_may_come_before_their_join),
        TEST(a_task_that_blocks_itself_or_none_just_runs),
        TEST(the_last_task_of_a_cycle_blocks_nothing),
        TEST(a_cancelled_join_still_waits_when_it_is_retried),
        TEST(any_tasks_in_any_order_all_run),
        TEST(ended_tasks_are_kept_as_long_as_at_the_source),
        TEST(a_name_that_comes_twice_is_refused),
        TEST(agents_and_schedules_can_arrive_paused),
        TEST(a_schedule_makes_up_its_time_after_the_end),
        TEST(maintenance_unparks_the_schedules_beyond_one_step),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
