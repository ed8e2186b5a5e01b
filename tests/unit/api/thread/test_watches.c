/* Streams, feeds and waiting requests get the changes that concern them, and cost nothing while
 * there are none. Work is counted in records that are read. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "storage/state/change.h"
#include "storage/tasks/task_view.h"
#include "tests/lib/api/api_fixture.h"

#define ACCEPT "Accept: text/event-stream\r\n"
#define PIECE  16000u
#define IDLE   200u
/* One more than are read in one turn of the loop. */
#define REVISIONS 2001u

static unsigned n_reads;
static uint64_t missing_revision; /* The change log does not have it; 0: none. */

enum status __real_change_read(struct txn *txn, uint64_t revision, struct change_set *set);
enum status __wrap_change_read(struct txn *txn, uint64_t revision, struct change_set *set);
enum status __real_view_task(struct view *view, uint64_t namespace_id, struct slice id,
                             struct task_row *row);
enum status __wrap_view_task(struct view *view, uint64_t namespace_id, struct slice id,
                             struct task_row *row);

enum status __wrap_change_read(struct txn *txn, uint64_t revision, struct change_set *set)
{
    n_reads++;
    return revision == missing_revision ? STATUS_NOT_FOUND : __real_change_read(txn, revision, set);
}

enum status __wrap_view_task(struct view *view, uint64_t namespace_id, struct slice id,
                             struct task_row *row)
{
    n_reads++;
    return __real_view_task(view, namespace_id, id, row);
}

static int setup(void **state)
{
    missing_revision = 0;
    return api_setup(state);
}

static void turn(struct api_fixture *f)
{
    for (unsigned i = 0; i < 20; i++) {
        api_turn(f);
    }
}

/* Read as a connection does, only when the body says that it has more. Gives how often @text came.
 */
static unsigned take(struct reply *reply, const char *text)
{
    struct buffer bytes = BUFFER_EMPTY;
    unsigned n = 0;

    while (reply->is_resumed && api_read(reply, PIECE, &bytes)) {
    }
    buffer_append_byte(&bytes, 0);
    for (const char *at = (const char *)bytes.data; (at = strstr(at, text)) != NULL; at++) {
        n++;
    }
    buffer_close(&bytes);
    return n;
}

static struct reply *follow(struct api_fixture *f, const char *target)
{
    struct reply *reply = api_start(f, "GET", target, ACCEPT, slice_of(NULL, 0));

    api_finish(f, reply);
    assert_int_equal(take(reply, "retry: "), 1);
    return reply;
}

static void put(struct api_fixture *f, const char *target, const char *body)
{
    assert_in_range(api_call(f, "PUT", target, "", body)->status, 200, 201);
}

static unsigned long long revision(struct api_fixture *f)
{
    return strtoull(reply_header(f->last, "Holdfast-Revision"), NULL, 10);
}

/* With the ids @first and up. */
static void create_tasks(struct api_fixture *f, const char *session, unsigned first, unsigned n)
{
    struct buffer body = BUFFER_EMPTY;

    for (unsigned i = 0; i < n; i++) {
        buffer_append_format(&body,
                             "%s{\"id\":\"%031u\",\"agent_id\":\"a\",\"session_id\":\"%s\","
                             "\"lane\":null}",
                             i == 0 ? "{\"tasks\":[" : ",", first + i, session);
    }
    buffer_append(&body, "]}", 3);
    (void)api_expect(f, "POST", NS "/tasks", "", (const char *)body.data, 201, NULL);
    buffer_close(&body);
}

/* --- Feeds --- */

static void a_write_is_read_once_however_many_feeds_are_idle(void **state)
{
    static const char *const filters[] = {"user_id=u", "agent_id=a", "prefix=items/k",
                                          "user_id=writer&prefix=items/k"};
    struct api_fixture *f = *state;
    struct reply *feeds[IDLE];
    char target[96];

    for (unsigned i = 0; i < IDLE; i++) {
        (void)snprintf(target, sizeof target, NS "/changes?%s%u", filters[i % 4], i);
        feeds[i] = follow(f, target);
    }

    n_reads = 0;
    put(f, NS "/sessions/s", "{\"user_id\":\"writer\",\"agent_id\":\"b\"}");
    turn(f);

    for (unsigned i = 0; i < IDLE; i++) {
        assert_false(feeds[i]->is_resumed);
        api_free(feeds[i]);
    }
    assert_int_equal(n_reads, 1);
}

static void each_filter_wakes_its_feed_at_the_change(void **state)
{
    static const char *const targets[] = {
        NS "/changes",
        NS "/changes?user_id=u",
        NS "/changes?agent_id=a",
        NS "/changes?prefix=sess",
        NS "/changes?prefix=sessions/s",
        NS "/changes?user_id=u&agent_id=a&prefix=sessions/",
    };
    enum { N = sizeof targets / sizeof targets[0] };
    struct api_fixture *f = *state;
    struct reply *feeds[N];

    put(f, "/v1/namespaces/other", "{}");
    for (unsigned i = 0; i < N; i++) {
        feeds[i] = follow(f, targets[i]);
    }
    for (unsigned i = 0; i < 10; i++) {
        put(f, "/v1/namespaces/other/sessions/s", "{\"user_id\":\"u\",\"agent_id\":\"a\"}");
    }
    put(f, NS "/sessions/s", "{\"user_id\":\"u\",\"agent_id\":\"a\"}");
    turn(f);

    for (unsigned i = 0; i < N; i++) {
        n_reads = 0;
        assert_int_equal(take(feeds[i], "\"sessions/s\""), 1);
        assert_int_equal(n_reads, 1); /* It has skipped the others. */
        api_free(feeds[i]);
    }
}

/* Prefixes are grouped by their first 255 bytes. */
static void a_long_prefix_is_compared_whole(void **state)
{
    struct api_fixture *f = *state;
    char target[400];

    for (int size = 255; size <= 256; size++) {
        int digits = size - (int)strlen("items/");
        struct reply *feed;

        (void)snprintf(target, sizeof target, NS "/changes?prefix=items/%0*u", digits, 1u);
        feed = follow(f, target);
        (void)snprintf(target, sizeof target, NS "/items/%0*u", digits, 2u);
        put(f, target, "1");
        turn(f);
        assert_false(feed->is_resumed);
        (void)snprintf(target, sizeof target, NS "/items/%0*ux", digits, 1u);
        put(f, target, "1");
        turn(f);
        assert_int_equal(take(feed, "\"resource\""), 1);
        api_free(feed);
    }
}

/* Its heartbeat reads the body without a reason. */
static void an_idle_feed_keeps_up_without_reading(void **state)
{
    struct api_fixture *f = *state;
    struct reply *feed = follow(f, NS "/changes?prefix=tasks/");

    put(f, NS "/items/a", "1");
    put(f, NS "/items/a", "2");
    turn(f);
    missing_revision = revision(f);

    n_reads = 0;
    feed->is_resumed = true;
    assert_int_equal(take(feed, "event: reset"), 0);
    assert_int_equal(n_reads, 0);
    api_free(feed);
}

static void a_gap_in_the_change_log_resets_feeds_and_ends_streams(void **state)
{
    struct api_fixture *f = *state;
    struct reply *stream;
    struct reply *feed;

    put(f, NS "/sessions/s", "{}");
    missing_revision = revision(f) + 1;
    stream = follow(f, NS "/sessions/s/events");
    feed = follow(f, NS "/changes?prefix=items/b");

    put(f, NS "/items/a", "1");
    turn(f);

    assert_int_equal(take(feed, "event: reset"), 1);
    assert_int_equal(take(stream, "data: "), 0);
    assert_null(stream->source);
    put(f, NS "/items/b", "1");
    turn(f);
    assert_int_equal(take(feed, "items/b"), 1);
    api_free(stream);
    api_free(feed);
}

/* Otherwise one piece could take seconds. */
static void a_feed_that_is_behind_reads_fewer_large_revisions_at_once(void **state)
{
    enum { N = 2000 / (1 + LIMIT_TRANSACTION_OPS / 32) + 2 };
    struct api_fixture *f = *state;
    struct buffer body = BUFFER_EMPTY;
    struct reply *feed;

    for (unsigned i = 0; i < LIMIT_TRANSACTION_OPS; i++) {
        buffer_append_format(&body, "%s{\"method\":\"PUT\",\"path\":\"items/%u\",\"body\":1}",
                             i == 0 ? "{\"ops\":[" : ",", i);
    }
    buffer_append(&body, "]}", 3);
    for (unsigned i = 0; i < N; i++) {
        (void)api_expect(f, "POST", NS "/transactions", "", (const char *)body.data, 200, NULL);
    }
    feed = api_start(f, "GET", NS "/changes?prefix=tasks/&after=0", "", slice_of(NULL, 0));
    api_finish(f, feed);

    assert_int_equal(take(feed, "event: mark"), 1); /* At the end of the first piece. */
    buffer_close(&body);
    api_free(feed);
}

/* --- Waiting for a task --- */

static void only_the_request_of_a_changed_task_looks_again(void **state)
{
    struct api_fixture *f = *state;
    struct reply *waits[IDLE];
    char target[96];

    create_tasks(f, "s", 0, IDLE);
    for (unsigned i = 0; i < IDLE; i++) {
        (void)snprintf(target, sizeof target, NS "/tasks/%031u?wait_ms=30000", i);
        waits[i] = api_start(f, "GET", target, "", slice_of(NULL, 0));
    }
    turn(f);

    for (unsigned i = 0; i < IDLE; i++) {
        assert_false(waits[i]->is_done);
        n_reads = 0;
        (void)snprintf(target, sizeof target, NS "/tasks/%031u/cancel", i);
        (void)api_expect(f, "POST", target, "", "{}", 200, NULL);
        api_finish(f, waits[i]);
        assert_int_equal(n_reads, 2); /* The revision, and the task. */
        assert_non_null(strstr(reply_body(waits[i]), "\"cancelled\""));
        api_free(waits[i]);
    }
}

/* They look like the change of a token, after which a waiting request checks its rights. */
static void writes_without_changes_wake_waiting_requests_only_now_and_then(void **state)
{
    struct api_fixture *f = *state;
    struct reply *wait;
    char target[96];

    create_tasks(f, "s", 0, 1);
    (void)snprintf(target, sizeof target, NS "/tasks/%031u?wait_ms=30000", 0u);
    wait = api_start(f, "GET", target, "", slice_of(NULL, 0));
    turn(f);

    n_reads = 0;
    for (unsigned i = 0; i < IDLE; i++) {
        (void)api_expect(f, "DELETE", NS "/items?prefix=none/", "", NULL, 200, NULL);
        turn(f);
    }
    assert_in_range(n_reads, IDLE + 1, 2 * IDLE - 1); /* Each revision, and sometimes the task. */

    (void)snprintf(target, sizeof target, NS "/tasks/%031u/cancel", 0u);
    (void)api_expect(f, "POST", target, "", "{}", 200, NULL);
    api_finish(f, wait);
    api_free(wait);
}

static void a_waiting_request_is_answered_when_the_server_stops(void **state)
{
    struct api_fixture *f = *state;
    struct reply *wait;
    char target[96];

    create_tasks(f, "s", 0, 1);
    (void)snprintf(target, sizeof target, NS "/tasks/%031u?wait_ms=30000", 0u);
    wait = api_start(f, "GET", target, "", slice_of(NULL, 0));
    turn(f);

    f->thread.is_draining = true;
    subscription_wake_all(&f->thread.subscription);
    turn(f);

    assert_true(wait->is_done);
    assert_non_null(strstr(reply_body(wait), "\"queued\""));
    api_free(wait);
}

/* --- The tasks of a session --- */

/* A follower keeps 128 of these ids. */
static void a_follower_gets_each_task_however_many_change(void **state)
{
    static const unsigned counts[] = {128, 129, LIMIT_CREATED_TASKS};
    struct api_fixture *f = *state;
    struct reply *stream;

    put(f, NS "/sessions/s", "{}");
    stream = follow(f, NS "/sessions/s/events");
    for (unsigned i = 0; i < 3; i++) {
        create_tasks(f, "s", 1000 * i, counts[i]);
        turn(f);
        assert_int_equal(take(stream, "event: task"), counts[i]);
    }
    for (unsigned i = 0; i < 10; i++) { /* It does not read meanwhile. */
        create_tasks(f, "s", 10000 + 1000 * i, 100);
        create_tasks(f, "other", 10500 + 1000 * i, LIMIT_CREATED_TASKS);
    }
    turn(f);
    assert_int_equal(take(stream, "event: task"), 1000);
    api_free(stream);
}

static void a_follower_gets_each_task_when_the_thread_is_far_behind(void **state)
{
    struct api_fixture *f = *state;
    struct reply *stream;

    put(f, NS "/sessions/s", "{}");
    stream = follow(f, NS "/sessions/s/events");
    f->node->holds_waits = true;
    create_tasks(f, "s", 0, 2);
    for (unsigned i = 0; i < REVISIONS; i++) {
        put(f, NS "/items/a", "1");
    }
    create_tasks(f, "s", 2, 2);
    assert_false(stream->is_resumed);

    fake_node_release(f->node);
    turn(f);

    assert_int_equal(take(stream, "event: task"), 4);
    api_free(stream);
}

static void cancel(struct api_fixture *f, unsigned id)
{
    char target[96];

    (void)snprintf(target, sizeof target, NS "/tasks/%031u/cancel", id);
    (void)api_expect(f, "POST", target, "", "{}", 200, NULL);
}

static struct reply *follow_unfinished(struct api_fixture *f)
{
    struct reply *reply =
        api_start(f, "GET", NS "/sessions/s/events?tasks=unfinished", ACCEPT, slice_of(NULL, 0));

    api_finish(f, reply);
    return reply;
}

static unsigned count_first(struct api_fixture *f, const char *text)
{
    struct reply *stream = follow_unfinished(f);
    unsigned n = take(stream, text);

    api_free(stream);
    return n;
}

static void a_follower_can_begin_with_all_unfinished_tasks_and_the_newest(void **state)
{
    struct api_fixture *f = *state;

    put(f, NS "/sessions/s", "{}");
    assert_int_equal(count_first(f, "event: task"), 0);
    for (unsigned i = 0; i < 4; i++) {
        create_tasks(f, "s", 1000 * i, LIMIT_CREATED_TASKS);
        create_tasks(f, "other", 1000 * i + 500, 1);
    }
    cancel(f, 1);
    assert_int_equal(count_first(f, "event: task"), 4 * LIMIT_CREATED_TASKS - 1);
    assert_int_equal(count_first(f, "\"cancelled\""), 0);

    cancel(f, 3000 + LIMIT_CREATED_TASKS - 1);
    assert_int_equal(count_first(f, "\"queued\""), 4 * LIMIT_CREATED_TASKS - 2);
    assert_int_equal(count_first(f, "\"cancelled\""), 1);
}

static void a_task_that_ends_while_the_first_ones_are_sent_is_sent_again(void **state)
{
    struct api_fixture *f = *state;
    struct buffer bytes = BUFFER_EMPTY;
    struct reply *stream;

    put(f, NS "/sessions/s", "{}");
    create_tasks(f, "s", 0, LIMIT_CREATED_TASKS);
    stream = follow_unfinished(f);
    assert_true(api_read(stream, PIECE, &bytes));
    cancel(f, 0);
    turn(f);

    assert_int_equal(take(stream, "\"cancelled\""), 1);
    buffer_close(&bytes);
    api_free(stream);
}

/* One piece looks at 2000 tasks. */
static void ended_tasks_are_passed_in_several_pieces(void **state)
{
    struct api_fixture *f = *state;
    struct buffer bytes = BUFFER_EMPTY;
    struct reply *stream;

    put(f, NS "/sessions/s", "{}");
    for (unsigned i = 0; i < 2000; i++) {
        if (i % 250 == 0) {
            create_tasks(f, "s", i, 250);
        }
        cancel(f, i);
    }
    create_tasks(f, "s", 2000, 1);
    stream = follow_unfinished(f);

    assert_true(api_read(stream, PIECE, &bytes));
    assert_null(memmem(bytes.data, bytes.size, "task", 4));
    assert_int_equal(take(stream, "event: task"), 1);
    buffer_close(&bytes);
    api_free(stream);
}

/* --- A node that gets no changes --- */

static void streams_and_feeds_end_after_five_seconds_without_a_leader(void **state)
{
    struct api_fixture *f = *state;
    struct reply *bodies[2];

    put(f, NS "/sessions/s", "{}");
    bodies[0] = follow(f, NS "/sessions/s/events");
    bodies[1] = follow(f, NS "/changes");

    f->node->status.leaderless_ms = 4999;
    (void)uv_run(&f->thread.loop, UV_RUN_ONCE); /* Until the timer that looks for a leader. */
    assert_false(bodies[0]->is_resumed || bodies[1]->is_resumed);
    f->node->status.leaderless_ms = 5000;
    while (!bodies[0]->is_resumed) {
        (void)uv_run(&f->thread.loop, UV_RUN_ONCE);
    }

    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(take(bodies[i], "data: "), 0);
        assert_null(bodies[i]->source);
    }
    api_free(bodies[0]);
    api_free(bodies[1]);
}

static void a_feed_ends_when_the_apply_thread_is_stuck(void **state)
{
    struct api_fixture *f = *state;
    struct reply *feed = follow(f, NS "/changes");

    f->node->status.causes = NODE_CAUSE_APPLY_STUCK;
    while (!feed->is_resumed) {
        (void)uv_run(&f->thread.loop, UV_RUN_ONCE);
    }

    assert_int_equal(take(feed, "data: "), 0);
    assert_null(feed->source);
    api_free(feed);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, api_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_write_is_read_once_however_many_feeds_are_idle),
        TEST(each_filter_wakes_its_feed_at_the_change),
        TEST(a_long_prefix_is_compared_whole),
        TEST(an_idle_feed_keeps_up_without_reading),
        TEST(a_gap_in_the_change_log_resets_feeds_and_ends_streams),
        TEST(a_feed_that_is_behind_reads_fewer_large_revisions_at_once),
        TEST(only_the_request_of_a_changed_task_looks_again),
        TEST(writes_without_changes_wake_waiting_requests_only_now_and_then),
        TEST(a_waiting_request_is_answered_when_the_server_stops),
        TEST(a_follower_gets_each_task_however_many_change),
        TEST(a_follower_gets_each_task_when_the_thread_is_far_behind),
        TEST(a_follower_can_begin_with_all_unfinished_tasks_and_the_newest),
        TEST(a_task_that_ends_while_the_first_ones_are_sent_is_sent_again),
        TEST(ended_tasks_are_passed_in_several_pieces),
        TEST(streams_and_feeds_end_after_five_seconds_without_a_leader),
        TEST(a_feed_ends_when_the_apply_thread_is_stuck),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
