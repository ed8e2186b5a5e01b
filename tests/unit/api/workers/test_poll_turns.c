/* Several nodes, and api threads of one, that see the same tasks. */
#include "api/workers/poll_turns.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "api/workers/poll_shares.h"
#include "tests/lib/api/api_fixture.h"

static struct poll_turn turn_of(struct poll_turns *turns, const char *agent, uint64_t revision)
{
    return (struct poll_turn){.turns = turns,
                              .namespace_id = 1,
                              .agent_id = slice_of_string(agent),
                              .revision = revision};
}

static void threads_take_on_as_many_tasks_as_there_are(void **state)
{
    struct poll_turns *turns = poll_turns_new();
    struct poll_turn turn = turn_of(turns, "a", 7);
    struct poll_turn later = turn_of(turns, "a", 8);
    struct poll_turn other = turn_of(turns, "b", 7);

    (void)state;
    assert_int_equal(poll_turn_take(&turn, 3, 2), 2);
    assert_int_equal(poll_turn_taken(&turn), 2);
    assert_int_equal(poll_turn_take(&turn, 3, 2), 1);
    assert_int_equal(poll_turn_take(&turn, 3, 2), 0);
    assert_int_equal(poll_turn_take(&other, 3, 2), 2);
    assert_int_equal(poll_turn_take(&later, 1, 2), 1);
    later.round++;
    assert_int_equal(poll_turn_take(&later, 1, 2), 1);
    poll_turns_free(turns);
}

/* The poll of the other thread never goes. */
static void a_task_that_was_left_to_another_thread_is_taken_all_the_same(void **state)
{
    struct api_fixture *f = *state;
    struct poll_turns *turns = poll_turns_new();
    struct poll_turn turn = {.turns = turns,
                             .namespace_id = state_default_id(f->node->state),
                             .agent_id = slice_of_string("a")};
    struct reply *reply;

    f->thread.turns = turns;
    (void)api_expect(f, "PUT", NS "/agents/a/instances/i", "", NULL, 201, "\"epoch\":2,");
    reply =
        api_start(f, "POST", NS "/agents/a/instances/i/poll", "Content-Type: application/json\r\n",
                  slice_of_string("{\"epoch\":2,\"take\":1,\"wait_ms\":5000}"));
    for (unsigned i = 0; i < 20; i++) {
        api_turn(f);
    }
    turn.revision = 3; /* Of the next change. */
    assert_int_equal(poll_turn_take(&turn, 1, 1), 1);
    (void)api_expect(f, "POST", NS "/tasks", "", "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}",
                     201, "\"revision\":3}");
    api_finish(f, reply);
    assert_non_null(strstr(reply_body(reply), "{\"tasks\":[{\"id\":\"t\""));
    api_free(reply);
    f->thread.turns = NULL;
    poll_turns_free(turns);
}

/* --- Nodes --- */

static struct node_status status_of(uint64_t id, const uint64_t *members, unsigned n)
{
    struct node_status status = {.id = id, .n_members = n};

    for (unsigned i = 0; i < n; i++) {
        status.members[i].id = members[i];
        status.members[i].healthy = true;
    }
    return status;
}

static void each_task_is_of_one_node(void **state)
{
    static const uint64_t members[] = {71, 5, 900};
    unsigned first_at[3] = {0};

    (void)state;
    for (uint64_t revision = 1; revision <= 300; revision++) {
        for (uint32_t n_ready = 0; n_ready < 8; n_ready++) {
            uint32_t sum = 0;

            for (unsigned i = 0; i < 3; i++) {
                const struct node_status status = status_of(members[i], members, 3);
                uint32_t n = poll_share(&status, revision, n_ready);

                sum += n;
                first_at[i] += n_ready == 1 ? n : 0;
            }
            assert_int_equal(sum, n_ready);
        }
    }
    for (unsigned i = 0; i < 3; i++) {
        assert_in_range(first_at[i], 80, 120);
    }
}

static void a_node_that_hears_nobody_shares_nothing(void **state)
{
    static const uint64_t members[] = {71, 5, 900};
    struct node_status status = status_of(5, members, 3);

    (void)state;
    status.members[0].healthy = false;
    assert_int_equal(poll_share(&status, 1, 4) + poll_share(&status, 2, 4), 4);
    status.members[2].healthy = false;
    assert_int_equal(poll_share(&status, 1, 4), 4);
}

/* A worker waits, and gets the task that comes now. */
static void take_one(struct api_fixture *f, const char *poll, const char *task, const char *found)
{
    struct reply *reply = api_start(f, "POST", NS "/agents/a/instances/i/poll",
                                    "Content-Type: application/json\r\n", slice_of_string(poll));

    for (unsigned i = 0; i < 20; i++) {
        api_turn(f);
    }
    (void)api_expect(f, "POST", NS "/tasks", "", task, 201, "\"revision\":");
    api_finish(f, reply);
    assert_non_null(strstr(reply_body(reply), found));
    api_free(reply);
}

/* Polls wait on this node alone. */
static void tasks_that_are_left_to_nodes_without_workers_are_taken(void **state)
{
    static const uint64_t members[] = {1, 2, 3};
    struct api_fixture *f = *state;
    struct poll_turns *turns = poll_turns_new();
    struct poll_turn turn = turn_of(turns, "a", 0);
    char poll[160];
    char task[64];
    char found[64];

    f->thread.turns = turns;
    f->node->status.id = 1;
    f->node->status.n_members = 3;
    for (unsigned i = 0; i < 3; i++) {
        f->node->status.members[i].id = members[i];
        f->node->status.members[i].healthy = true;
    }
    turn.namespace_id = state_default_id(f->node->state);
    poll_turn_note_others(&turn);
    (void)api_expect(f, "PUT", NS "/agents/a/instances/i", "", NULL, 201, "\"epoch\":2,");
    (void)snprintf(poll, sizeof poll, "{\"epoch\":2,\"take\":1,\"wait_ms\":5000}");
    for (unsigned i = 0; i < 4; i++) {
        (void)snprintf(task, sizeof task, "{\"tasks\":[{\"id\":\"t%u\",\"agent_id\":\"a\"}]}", i);
        (void)snprintf(found, sizeof found, "{\"tasks\":[{\"id\":\"t%u\"", i);
        take_one(f, poll, task, found);
        (void)snprintf(poll, sizeof poll,
                       "{\"epoch\":2,\"take\":1,\"wait_ms\":5000,\"complete\":[{\"id\":\"t%u\","
                       "\"epoch\":%u}]}",
                       i, 4 + 3 * i);
    }
    assert_true(poll_turn_go_alone(&turn, UINT64_MAX));
    f->thread.turns = NULL;
    poll_turns_free(turns);
}

static unsigned count_times_alone(const struct poll_turn *turn, uint64_t now_ms)
{
    unsigned n = 0;

    while (n < 100 && poll_turn_go_alone(turn, now_ms)) {
        n++;
    }
    return n;
}

static void a_node_without_news_of_other_workers_does_not_wait_for_them(void **state)
{
    struct poll_turns *turns = poll_turns_new();
    const struct poll_turn turn = turn_of(turns, "a", 0);

    (void)state;
    assert_int_equal(count_times_alone(&turn, 1), 32);
    poll_turn_note_alone(&turn, 1000);
    assert_int_equal(count_times_alone(&turn, 999), 100);
    assert_int_equal(count_times_alone(&turn, 1000), 0);
    poll_turn_note_alone(&turn, 2000);
    assert_int_equal(count_times_alone(&turn, 60000), 32);
    poll_turn_note_alone(&turn, 70000);
    poll_turn_note_others(&turn);
    assert_int_equal(count_times_alone(&turn, 60000), 0);
    poll_turns_free(turns);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(threads_take_on_as_many_tasks_as_there_are),
        cmocka_unit_test_setup_teardown(
            a_task_that_was_left_to_another_thread_is_taken_all_the_same, api_setup, api_teardown),
        cmocka_unit_test(a_node_without_news_of_other_workers_does_not_wait_for_them),
        cmocka_unit_test(each_task_is_of_one_node),
        cmocka_unit_test(a_node_that_hears_nobody_shares_nothing),
        cmocka_unit_test_setup_teardown(tasks_that_are_left_to_nodes_without_workers_are_taken,
                                        api_setup, api_teardown),
    };

    return cmocka_run_group_tests_name("poll_turns", tests, NULL, NULL);
}
