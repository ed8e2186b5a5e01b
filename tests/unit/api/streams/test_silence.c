/* Questions about silent members: when a node vouches for a silence, and when it must not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

enum { SELF, LEADER, ASKED, FOURTH, FIFTH };

#define SILENCE  NS "/silence/"
#define QUESTION SILENCE "0000000c"

/* Voters whose ids begin with 0000000a, 0000000b and so on. Only ASKED is silent, for 301 ms. */
static struct node_status *begin(struct api_fixture *f, unsigned n_members)
{
    struct node_status *status = &f->node->status;

    status->n_members = n_members;
    for (unsigned i = 0; i < n_members; i++) {
        status->members[i] = (struct node_member){
            .id = (uint64_t)(10 + i) << 32 | 7, .role = NODE_ROLE_VOTER, .watched_ms = 60000};
    }
    status->id = status->members[SELF].id;
    status->leader_id = status->members[LEADER].id;
    status->causes = 0;
    status->election_timeout_ms = 150;
    status->members[ASKED].last_contact_ms = 301;
    return status;
}

static struct reply *ask(struct api_fixture *f, const char *target)
{
    struct reply *reply = api_start(f, "GET", target, "", slice_of(nullptr, 0));

    api_finish(f, reply);
    assert_int_equal(reply->status, 200);
    return reply;
}

/* With an empty @body, the question must still wait. */
static void expect_body(struct reply *reply, const char *body)
{
    struct buffer bytes = BUFFER_EMPTY;

    assert_int_equal(api_read(reply, 100, &bytes), body[0] == '\0');
    buffer_append_byte(&bytes, 0);
    assert_string_equal(bytes.data, body);
    buffer_close(&bytes);
}

static void expect(struct api_fixture *f, const char *target, const char *body)
{
    struct reply *reply = ask(f, target);

    expect_body(reply, body);
    api_free(reply);
    assert_null(f->thread.silences);
}

/* Runs the thread's only timer as if the clock showed @now_ms. */
static void tick_at(struct api_fixture *f, uint64_t now_ms)
{
    struct deadline *tick = CONTAINER_OF(f->thread.deadlines.armed.first, struct deadline, node);

    f->thread.loop.time = now_ms;
    deadline_disarm(tick);
    tick->on_due(tick);
}

static void a_member_is_silent_after_two_election_timeouts(void **state)
{
    static const struct {
        unsigned timeout_ms;
        uint64_t limit_ms;
    } cases[] = {{150, 300}, {50, 300}, {750, 1500}};
    struct api_fixture *f = *state;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct node_status *status = begin(f, 3);
        char body[32];

        status->election_timeout_ms = cases[i].timeout_ms;
        status->members[LEADER].last_contact_ms = cases[i].limit_ms / 2;
        status->members[ASKED].last_contact_ms = cases[i].limit_ms;
        expect(f, QUESTION, "");
        status->members[ASKED].last_contact_ms++;
        (void)snprintf(body, sizeof body, "{\"silent_ms\":%u}\n", (unsigned)cases[i].limit_ms + 1);
        expect(f, QUESTION, body);
        status->members[LEADER].last_contact_ms++;
        expect(f, QUESTION, "");
    }
}

static void a_member_that_was_never_heard_is_silent_since_it_is_known(void **state)
{
    struct api_fixture *f = *state;
    struct node_member *member = &begin(f, 3)->members[ASKED];

    member->last_contact_ms = UINT64_MAX;
    member->watched_ms = 300;
    expect(f, QUESTION, "");
    member->watched_ms = 301;
    expect(f, QUESTION, "{\"silent_ms\":301}\n");
}

static void only_a_node_of_a_working_cluster_is_a_witness(void **state)
{
    struct api_fixture *f = *state;
    struct node_status *status;

    begin(f, 3)->causes = NODE_CAUSE_SLOW_DISK;
    expect(f, QUESTION, "");
    begin(f, 3)->leader_id = 0;
    expect(f, QUESTION, "");
    status = begin(f, 3);
    status->leader_id = status->members[ASKED].id;
    expect(f, QUESTION, "");

    status = begin(f, 5);
    status->members[FOURTH].last_contact_ms = 151;
    expect(f, QUESTION, "{\"silent_ms\":301}\n");
    status->members[FIFTH].last_contact_ms = 151;
    expect(f, QUESTION, "");

    /* A standby does not count towards the majority, but it is a witness if it hears one. */
    status = begin(f, 4);
    status->members[SELF].role = NODE_ROLE_STANDBY;
    expect(f, QUESTION, "{\"silent_ms\":301}\n");
    status->members[FOURTH].last_contact_ms = 151;
    expect(f, QUESTION, "");
}

static void a_member_is_named_by_eight_digits(void **state)
{
    struct api_fixture *f = *state;

    (void)begin(f, 3);
    expect(f, SILENCE "0000000C", "{\"silent_ms\":301}\n");
    expect(f, SILENCE "0000000a", "");
    expect(f, SILENCE "1000000c", "");
    api_refuses(f, "GET", SILENCE "000000c", "", nullptr, "invalid-field", "member");
    api_refuses(f, "GET", SILENCE "00000000c", "", nullptr, "invalid-field", "member");
    api_refuses(f, "GET", SILENCE "0000000g", "", nullptr, "invalid-field", "member");
    api_refuses(f, "GET", QUESTION "?wait_ms=1", "", nullptr, "invalid-field", "wait_ms");
}

static uint64_t next_check_ms(struct api_fixture *f)
{
    return f->thread.deadlines.armed.first->key - api_now_ms(&f->thread);
}

static void the_next_check_is_when_a_member_could_be_silent(void **state)
{
    struct api_fixture *f = *state;
    struct node_status *status = begin(f, 3);
    struct reply *heard;
    struct reply *late;

    status->election_timeout_ms = 5000;
    status->members[ASKED].last_contact_ms = 4000;
    heard = ask(f, SILENCE "0000000b");
    late = ask(f, QUESTION);
    assert_true(next_check_ms(f) <= 6001);
    tick_at(f, api_now_ms(&f->thread));
    assert_int_equal(next_check_ms(f), 6001);

    status->members[ASKED].last_contact_ms = 10001;
    status->leader_id = 0;
    tick_at(f, api_now_ms(&f->thread));
    assert_int_equal(next_check_ms(f), 25);
    api_free(late);
    tick_at(f, api_now_ms(&f->thread));
    assert_int_equal(next_check_ms(f), 10001);
    api_free(heard);
}

static void questions_wait_for_a_silence_for_20_s_or_until_the_node_drains(void **state)
{
    struct api_fixture *f = *state;
    struct node_status *status = begin(f, 3);
    struct reply *silent;
    struct reply *heard;
    struct reply *drained;
    uint64_t before_ms = api_now_ms(&f->thread);
    uint64_t after_ms;

    status->members[ASKED].last_contact_ms = 0;
    silent = ask(f, QUESTION);
    heard = ask(f, SILENCE "0000000b");
    after_ms = api_now_ms(&f->thread);
    expect_body(silent, "");
    expect_body(heard, "");

    status->members[ASKED].last_contact_ms = 340;
    tick_at(f, before_ms + 19999);
    assert_true(silent->is_resumed);
    assert_false(heard->is_resumed);
    expect_body(silent, "{\"silent_ms\":340}\n");
    tick_at(f, after_ms + 20000);
    assert_true(heard->is_resumed);
    expect_body(heard, "{\"silent_ms\":0}\n");
    assert_null(f->thread.silences);

    uv_update_time(&f->thread.loop);
    drained = ask(f, SILENCE "0000000b");
    f->thread.is_draining = true;
    expect_body(drained, "{\"silent_ms\":0}\n");
    api_free(silent);
    api_free(heard);
    api_free(drained);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_member_is_silent_after_two_election_timeouts),
        TEST(a_member_that_was_never_heard_is_silent_since_it_is_known),
        TEST(only_a_node_of_a_working_cluster_is_a_witness),
        TEST(a_member_is_named_by_eight_digits),
        TEST(the_next_check_is_when_a_member_could_be_silent),
        TEST(questions_wait_for_a_silence_for_20_s_or_until_the_node_drains),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
