/* Dialling a node: who is reached, who answers, and why it failed. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "raft/net/peer.h"
#include "storage/schema/feature.h"
#include "tests/lib/raft/peer_fixture.h"

struct outcome {
    bool done;
    enum status status;
    struct channel *channel;
    enum frame_type answer;
    struct error error;
};

static struct outcome outcome;

static void on_answer(void *data, struct channel *channel, const struct frame *frame)
{
    (void)data;
    (void)channel;
    outcome.answer = frame->type;
}

static void on_answer_broken(void *data, struct channel *channel, const struct error *error)
{
    (void)data;
    (void)channel;
    fail_msg("%s", error->text);
}

static const struct channel_events answer_events = {.on_frame = on_answer,
                                                    .on_broken = on_answer_broken};

static void on_dialled(void *data, struct channel *channel, const struct frame_hello *welcome,
                       const struct error *error)
{
    (void)data;
    outcome.done = true;
    outcome.status = channel == NULL ? error->status : STATUS_OK;
    outcome.channel = channel;
    if (channel != NULL) {
        assert_int_equal(welcome->id, 1);
        channel_set_owner(channel, &answer_events, NULL);
    } else {
        outcome.error = *error;
    }
}

static bool dial_is_done(struct peer_fixture *f)
{
    (void)f;
    return outcome.done;
}

static enum status begin(struct peer_fixture *f, const char *address, enum frame_purpose purpose,
                         struct dial **started)
{
    const struct peers_call call = {
        .address = address, .purpose = purpose, .expected_id = 1, .cb = on_dialled};

    return peers_dial(f->nodes[1].peers, &call, started, NULL);
}

static enum status dial(struct peer_fixture *f, const char *address, enum frame_purpose purpose)
{
    struct dial *started;

    outcome = (struct outcome){0};
    assert_int_equal(begin(f, address, purpose, &started), STATUS_OK);
    assert_false(outcome.done);
    peer_run_until(f, dial_is_done);
    return outcome.status;
}

static bool answer_came(struct peer_fixture *f)
{
    (void)f;
    return outcome.answer != FRAME_NONE;
}

static void a_node_that_forms_is_answered_on_its_own_connection(void **state)
{
    struct peer_fixture *f = *state;
    struct frame frame = {.type = FRAME_BOOTSTRAP_COMMIT};
    char address[32];

    f->nodes[0].identity = IDENTITY_EMPTY;
    f->nodes[1].identity = IDENTITY_EMPTY;
    (void)snprintf(address, sizeof address, "localhost:%u", peers_port(f->nodes[0].peers));
    assert_int_equal(dial(f, address, PURPOSE_BOOTSTRAP), STATUS_OK);
    assert_int_equal(f->nodes[0].hellos, 1);
    assert_int_equal(channel_send(outcome.channel, &frame), STATUS_OK);
    channel_flush(outcome.channel);
    peer_run_until(f, answer_came);

    assert_int_equal(outcome.answer, FRAME_BOOTSTRAP_COMMIT);
    channel_close(outcome.channel);
}

static void dialling_tells_why_it_failed(void **state)
{
    struct peer_fixture *f = *state;
    const uint64_t stranger = 77;
    struct dial *started;
    char address[32];
    char other[32];
    unsigned port = peers_port(f->nodes[0].peers);

    (void)snprintf(address, sizeof address, "127.0.0.1:%u", port);
    assert_int_equal(dial(f, address, PURPOSE_CONTROL), STATUS_BUSY); /* It knows nobody yet. */
    peers_set(f->nodes[0].peers, &stranger, 1);
    assert_int_equal(dial(f, address, PURPOSE_CONTROL), STATUS_NOT_FOUND); /* No member. */
    /* It leads to the same node, but not by a loopback address. */
    (void)snprintf(other, sizeof other, "[::ffff:0.0.0.0]:%u", port);
    assert_int_equal(dial(f, other, PURPOSE_CONTROL), STATUS_PERMISSION);
    assert_int_equal(dial(f, "-.invalid:1", PURPOSE_CONTROL), STATUS_NOT_FOUND);
    peer_close_node(&f->nodes[0]);
    assert_int_equal(dial(f, address, PURPOSE_CONTROL), STATUS_ABSENT);
    assert_int_equal(begin(f, "nowhere", PURPOSE_CONTROL, &started), STATUS_INVALID);
}

/* --- The base level --- */

/* Prepare node 1 for calls from node 2, without a control connection that node 2 makes itself. */
static void expect_calls(struct peer_fixture *f)
{
    const uint64_t caller = 2;

    peers_set(f->nodes[0].peers, &caller, 1);
}

static void assert_too_old_for_every_purpose(struct peer_fixture *f)
{
    expect_calls(f);
    for (unsigned purpose = PURPOSE_RAFT; purpose <= PURPOSE_JOIN; purpose++) {
        assert_int_equal(dial(f, f->nodes[0].address, purpose), STATUS_UNSUPPORTED);
        assert_non_null(strstr(outcome.error.text, "node n (version 0) is too old"));
        assert_non_null(strstr(outcome.error.text, "stop all nodes"));
        assert_non_null(strstr(outcome.error.text, "start them with the new version"));
    }
}

static void a_caller_below_the_base_level_is_refused_and_told_why(void **state)
{
    struct peer_fixture *f = *state;

    f->nodes[1].feature_level = FEATURE_LEVEL_BASE - 1;

    assert_too_old_for_every_purpose(f);
    assert_non_null(strstr(outcome.error.text, "refused: "));
    assert_int_equal(f->nodes[0].hellos, 0);
}

static void a_called_node_below_the_base_level_is_refused(void **state)
{
    struct peer_fixture *f = *state;

    f->nodes[0].feature_level = FEATURE_LEVEL_BASE - 1;

    assert_too_old_for_every_purpose(f);
    assert_null(strstr(outcome.error.text, "refused: ")); /* The caller has decided. */
}

static void nodes_of_the_base_level_connect_for_every_purpose(void **state)
{
    struct peer_fixture *f = *state;

    f->nodes[0].feature_level = FEATURE_LEVEL_BASE;
    f->nodes[1].feature_level = FEATURE_LEVEL_BASE;
    expect_calls(f);

    for (unsigned purpose = PURPOSE_RAFT; purpose <= PURPOSE_JOIN; purpose++) {
        assert_int_equal(dial(f, f->nodes[0].address, purpose), STATUS_OK);
        channel_close(outcome.channel);
    }
}

/* --- Addresses --- */

/* Without the guard, the node would answer itself with STATUS_MISMATCH. */
static void a_member_is_not_dialled_at_the_own_address(void **state)
{
    struct peer_fixture *f = *state;
    struct peer_node *own = &f->nodes[1];
    char address[48];

    assert_int_equal(dial(f, own->address, PURPOSE_CONTROL), STATUS_EXISTS);
    (void)snprintf(address, sizeof address, "[::ffff:127.0.0.1]:%u", peers_port(own->peers));
    assert_int_equal(dial(f, address, PURPOSE_RAFT), STATUS_EXISTS);
    (void)snprintf(address, sizeof address, "127.0.0.2:%u", peers_port(own->peers));
    assert_int_equal(dial(f, address, PURPOSE_CONTROL), STATUS_ABSENT); /* It listens elsewhere. */
    (void)snprintf(own->address, sizeof own->address, "advertised.invalid:7081");
    assert_int_equal(dial(f, own->address, PURPOSE_CONTROL), STATUS_EXISTS);
}

static void a_node_that_listens_on_all_addresses_dials_none_of_them(void **state)
{
    static const struct peer_keys insecure = {.allows_insecure = true};
    struct peer_fixture *f = *state;
    char address[32];

    peer_close_node(&f->nodes[1]);
    f->nodes[1].keys = &insecure;
    peer_open_node(&f->nodes[1], "0.0.0.0:0");
    (void)snprintf(address, sizeof address, "127.0.0.2:%u", peers_port(f->nodes[1].peers));

    assert_int_equal(dial(f, address, PURPOSE_CONTROL), STATUS_EXISTS);
    assert_int_equal(dial(f, f->nodes[0].address, PURPOSE_CONTROL), STATUS_BUSY);
}

static void a_canceled_dial_says_nothing(void **state)
{
    static const char *const addresses[] = {"127.0.0.1:1", "localhost:1"};
    struct peer_fixture *f = *state;

    outcome = (struct outcome){0};
    for (unsigned i = 0; i < 2; i++) {
        struct dial *started;

        assert_int_equal(begin(f, addresses[i], PURPOSE_CONTROL, &started), STATUS_OK);
        dial_cancel(started);
    }
    for (unsigned i = 0; i < 50; i++) {
        uv_run(&f->loop, UV_RUN_ONCE);
    }
    assert_false(outcome.done);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, peer_setup, peer_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_node_that_forms_is_answered_on_its_own_connection),
        TEST(dialling_tells_why_it_failed),
        TEST(a_caller_below_the_base_level_is_refused_and_told_why),
        TEST(a_called_node_below_the_base_level_is_refused),
        TEST(nodes_of_the_base_level_connect_for_every_purpose),
        TEST(a_member_is_not_dialled_at_the_own_address),
        TEST(a_node_that_listens_on_all_addresses_dials_none_of_them),
        TEST(a_canceled_dial_says_nothing),
    };

    (void)signal(SIGPIPE, SIG_IGN); /* As in the daemon: libuv writes with write(). */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
