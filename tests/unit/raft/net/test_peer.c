/* Two nodes on loopback: who is let in, what comes through, and what happens when it breaks. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/core/wire.h"
#include "raft/net/peer.h"
#include "raft/net/peer_private.h"
#include "tests/lib/raft/peer_fixture.h"

static void send_round(struct peer_node *node, uint64_t round)
{
    struct frame frame = {.type = FRAME_READ_ASK, .read = {.round = round}};

    assert_true(peers_send(node->peers, 3 - node->id, &frame));
}

static bool both_heard_ten(struct peer_fixture *f)
{
    return f->nodes[0].frames == 10 && f->nodes[1].frames == 10;
}

static void frames_arrive_in_order_both_ways(void **state)
{
    struct peer_fixture *f = *state;

    peer_meet(f);
    peer_run_until(f, peer_both_up);
    for (uint64_t round = 1; round <= 10; round++) {
        send_round(&f->nodes[0], round);
        send_round(&f->nodes[1], 100 + round);
    }
    peer_run_until(f, both_heard_ten);

    assert_int_equal(f->nodes[0].last_round, 110);
    assert_int_equal(f->nodes[1].last_round, 10);
}

static bool many_bytes_came(struct peer_fixture *f)
{
    return f->nodes[1].frames == 4;
}

static void large_frames_arrive_whole(void **state)
{
    struct peer_fixture *f = *state;
    struct frame frame = {.type = FRAME_FORWARD};
    size_t size = 5u << 20;
    uint8_t *bytes = calloc(1, size);

    assert_non_null(bytes);
    peer_meet(f);
    peer_run_until(f, peer_both_up);
    frame.forward.bundle = slice_of(bytes, size);
    for (unsigned i = 0; i < 4; i++) {
        assert_true(peers_send(f->nodes[0].peers, 2, &frame));
    }
    peer_run_until(f, many_bytes_came);

    assert_int_equal(f->nodes[1].bytes, 4 * size);
    free(bytes);
}

/* So is any type that is added, until it is named here. */
static bool is_control(unsigned type)
{
    return frame_type_is_known(type) && type >= FRAME_FORWARD && type != FRAME_JOIN_OFFER_KEYS &&
           (type < FRAME_JOIN_OFFER || type > FRAME_STATE_PIECE) &&
           (type < FRAME_STEPS_ASK || type > FRAME_STEPS) &&
           (type < FRAME_BACKUP_ASK || type > FRAME_STATE_WORKING);
}

static bool all_types_came(struct peer_fixture *f)
{
    unsigned n_types = 0;

    for (unsigned type = 0; type < FRAME_TYPES; type++) {
        n_types += is_control(type) ? 1 : 0;
    }
    return f->nodes[1].frames == n_types;
}

/* None is taken for one that ends the connection. */
static void a_control_connection_takes_frames_of_each_control_type(void **state)
{
    struct peer_fixture *f = *state;

    peer_meet(f);
    peer_run_until(f, peer_both_up);
    for (unsigned type = 0; type < FRAME_TYPES; type++) {
        struct frame frame = {.type = type};

        assert_true(!is_control(type) || peers_send(f->nodes[0].peers, 2, &frame));
    }
    peer_run_until(f, all_types_came);

    assert_int_equal(f->nodes[0].downs, 0);
}

static void without_a_connection_a_frame_is_lost(void **state)
{
    struct peer_fixture *f = *state;
    struct frame frame = {.type = FRAME_READ_ASK};

    assert_false(peers_send(f->nodes[0].peers, 2, &frame));
    peer_meet(f);
    assert_false(peers_send(f->nodes[0].peers, 2, &frame));
    assert_false(peers_send(f->nodes[0].peers, 77, &frame));
}

static bool first_is_down(struct peer_fixture *f)
{
    return !f->nodes[0].is_up;
}

static bool second_is_absent(struct peer_fixture *f)
{
    return f->nodes[0].absences > 0;
}

static bool up_again(struct peer_fixture *f)
{
    return peer_both_up(f) && f->nodes[0].ups >= 2;
}

static void a_lost_connection_is_made_again(void **state)
{
    struct peer_fixture *f = *state;
    char address[32];

    peer_meet(f);
    peer_run_until(f, peer_both_up);
    (void)snprintf(address, sizeof address, "127.0.0.1:%u", peers_port(f->nodes[1].peers));
    peer_close_node(&f->nodes[1]);
    peer_run_until(f, first_is_down);
    assert_int_equal(f->nodes[0].downs, 1);
    assert_int_equal(f->nodes[0].absences, 0);
    f->nodes[0].looks_up = "127.0.0.1"; /* The address is known still. */
    peer_run_until(f, second_is_absent);
    f->nodes[0].looks_up = NULL;
    f->nodes[1].is_up = false;
    f->nodes[1].frames = 0;

    peer_open_node(&f->nodes[1], address);
    peer_meet(f);
    peer_run_until(f, up_again);
    send_round(&f->nodes[0], 7);
    f->nodes[1].last_round = 0;
    while (f->nodes[1].frames == 0) {
        peers_flush(f->nodes[0].peers);
        uv_run(&f->loop, UV_RUN_ONCE);
    }
    assert_int_equal(f->nodes[1].last_round, 7);
}

static int dying_listener;

static bool has_reset_a_dial(struct peer_fixture *f)
{
    const struct linger reset = {.l_onoff = 1};
    const int fd = accept4(dying_listener, NULL, NULL, SOCK_CLOEXEC);

    (void)f;
    if (fd >= 0) {
        assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
        assert_int_equal(close(fd), 0);
    }
    return fd >= 0;
}

static bool has_dialled_again(struct peer_fixture *f)
{
    return uv_is_active((uv_handle_t *)&f->nodes[0].peers->timer);
}

static bool has_noticed_the_reset(struct peer_fixture *f)
{
    return peer_find(f->nodes[0].peers, 2)->dial == NULL || has_dialled_again(f);
}

/* An exiting process closes its connections first, and its listener last. */
static void a_reset_dial_is_repeated_at_once(void **state)
{
    struct peer_fixture *f = *state;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof address;
    struct member *member;

    peer_meet(f);
    peer_run_until(f, peer_both_up);
    dying_listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(dying_listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(dying_listener, 1), 0);
    assert_int_equal(getsockname(dying_listener, (struct sockaddr *)&address, &size), 0);
    (void)snprintf(f->nodes[1].address, sizeof f->nodes[1].address, "127.0.0.1:%u",
                   ntohs(address.sin_port));
    f->nodes[0].looks_up = "127.0.0.1";
    member = peer_find(f->nodes[0].peers, 2);
    member->up_ms = 0; /* The connection has lasted. */
    peer_close_node(&f->nodes[1]);

    for (unsigned attempt = 0; attempt < 2; attempt++) {
        peer_run_until(f, has_reset_a_dial);
        assert_int_equal(uv_timer_stop(&f->nodes[0].peers->timer), 0); /* No pause ends now. */
        peer_run_until(f, has_noticed_the_reset);
        assert_int_equal(has_dialled_again(f), attempt == 0);
        assert_int_equal(f->nodes[0].absences, 0);
    }
    assert_int_equal(close(dying_listener), 0);
    assert_int_equal(uv_timer_again(&f->nodes[0].peers->timer), 0);
    peer_run_until(f, second_is_absent);
}

static bool was_reset(struct peer_fixture *f)
{
    return peers_resets(f->nodes[0].peers) > 0;
}

/* The channel of a peer that takes everything at TCP's level, but reads nothing. */
static void a_peer_that_does_not_read_is_reset(void **state)
{
    struct peer_fixture *f = *state;
    struct frame frame = {.type = FRAME_FORWARD};
    size_t size = 7u << 20;
    uint8_t *bytes = calloc(1, size);
    unsigned sent = 0;

    assert_non_null(bytes);
    peer_meet(f);
    peer_run_until(f, peer_both_up);
    frame.forward.bundle = slice_of(bytes, size);
    /* The loop does not run, so that nobody reads. */
    while (sent < 10 && peers_send(f->nodes[0].peers, 2, &frame)) {
        peers_flush(f->nodes[0].peers);
        sent++;
    }
    assert_true(sent >= 4 && sent < 10);
    peer_run_until(f, was_reset);

    assert_int_equal(f->nodes[0].downs, 1);
    peer_run_until(f, peer_both_up);
    free(bytes);
}

static bool sender_went_down(struct peer_fixture *f)
{
    return f->nodes[0].downs > 0;
}

static void a_frame_that_is_too_large_ends_only_its_connection(void **state)
{
    struct peer_fixture *f = *state;
    struct frame frame = {.type = FRAME_FORWARD};
    uint8_t *bytes = calloc(1, LIMIT_FRAME_BYTES);

    assert_non_null(bytes);
    peer_meet(f);
    peer_run_until(f, peer_both_up);
    frame.forward.bundle = slice_of(bytes, LIMIT_FRAME_BYTES);

    assert_false(peers_send(f->nodes[0].peers, 2, &frame));
    peer_run_until(f, sender_went_down);

    peer_run_until(f, peer_both_up);
    assert_int_equal(f->nodes[1].frames, 0);
    free(bytes);
}

static void who_is_not_meant_is_refused(void **state)
{
    struct peer_fixture *f = *state;
    struct frame frame;

    peer_meet(f);
    frame = peer_good_hello(PURPOSE_CONTROL);
    frame.hello.cluster_id = slice_of_string(PEER_OTHER_UUID);
    peer_assert_refused(f, &frame, STATUS_MISMATCH, "belongs to cluster");

    frame = peer_good_hello(PURPOSE_CONTROL);
    frame.hello.id = 9;
    peer_assert_refused(f, &frame, STATUS_NOT_FOUND, "is not a member");

    frame = peer_good_hello(PURPOSE_RAFT);
    frame.hello.expected_id = 9;
    peer_assert_refused(f, &frame, STATUS_MISMATCH, "was expected at this address");

    frame = peer_good_hello(PURPOSE_CONTROL);
    frame.hello.protocol = FRAME_PROTOCOL + 1;
    peer_assert_refused(f, &frame, STATUS_UNSUPPORTED, "protocol");

    frame = peer_good_hello(PURPOSE_CONTROL);
    frame.hello.identity = IDENTITY_EMPTY;
    peer_assert_refused(f, &frame, STATUS_MISMATCH, "belongs to cluster");

    frame = peer_good_hello(PURPOSE_CONTROL);
    frame.hello.id = 1; /* This node itself. */
    peer_assert_refused(f, &frame, STATUS_NOT_FOUND, "is not a member");

    frame = (struct frame){.type = FRAME_STATUS};
    peer_assert_refused(f, &frame, STATUS_INVALID, "did not start with a handshake");
    assert_int_equal(f->nodes[0].frames, 0);
}

static void members_are_refused_until_the_cluster_is_formed(void **state)
{
    struct peer_fixture *f = *state;
    struct frame frame = peer_good_hello(PURPOSE_CONTROL);

    peer_meet(f);
    f->nodes[0].identity = IDENTITY_EMPTY;
    peer_assert_refused(f, &frame, STATUS_BUSY, "does not belong to a cluster yet");
}

/* After a recovery, say: nodes of the cluster that it was hear at once that this is another one. */
static void a_member_alone_tells_others_that_it_is_of_another_cluster(void **state)
{
    struct peer_fixture *f = *state;
    struct frame frame = peer_good_hello(PURPOSE_CONTROL);

    frame.hello.cluster_id = slice_of_string(PEER_OTHER_UUID);
    peer_assert_refused(f, &frame, STATUS_MISMATCH, "belongs to cluster");
}

static bool is_told(struct peer_fixture *f)
{
    return f->nodes[1].removals > 0;
}

/* Also by a node that has nobody else any more. */
static void one_that_was_removed_is_told_so(void **state)
{
    struct peer_fixture *f = *state;

    peer_meet(f);
    peer_run_until(f, peer_both_up);
    f->nodes[0].removed_id = f->nodes[1].id;
    assert_int_equal(f->nodes[1].removals, 0); /* As long as it is a member there. */
    peers_set(f->nodes[0].peers, NULL, 0);
    peer_run_until(f, is_told);
}

/* Who counts the connections would have it for ever. */
static void one_that_is_no_member_any_more_is_down(void **state)
{
    struct peer_fixture *f = *state;

    peer_meet(f);
    peer_run_until(f, peer_both_up);
    assert_int_equal(f->nodes[0].downs, 0);
    peers_set(f->nodes[0].peers, NULL, 0);
    assert_int_equal(f->nodes[0].downs, 1);
    peers_set(f->nodes[0].peers, NULL, 0);
    assert_int_equal(f->nodes[0].downs, 1);
}

/* A node whose table is behind may not know who leads. */
static void a_member_that_is_not_known_yet_is_met(void **state)
{
    struct peer_fixture *f = *state;
    const uint64_t somebody = 7;
    const uint64_t first = 1;

    peers_set(f->nodes[0].peers, &somebody, 1);
    peers_set(f->nodes[1].peers, &first, 1);
    f->nodes[0].meets_strangers = true;
    peer_run_until(f, peer_both_up);
}

/* It formed its cluster alone, and was killed before its state had who came then. */
static void one_that_knows_nobody_meets_members_too(void **state)
{
    struct peer_fixture *f = *state;
    const uint64_t first = 1;

    peers_set(f->nodes[1].peers, &first, 1);
    f->nodes[0].meets_strangers = true;
    peer_run_until(f, peer_both_up);
}

static bool second_has_dialled(struct peer_fixture *f)
{
    const struct member *first = peer_find(f->nodes[1].peers, 1);

    return first->retry_at_ms != 0 && first->dial == NULL;
}

static void one_that_was_refused_dials_again_when_the_member_connects(void **state)
{
    struct peer_fixture *f = *state;
    const uint64_t first = 1;
    const uint64_t other = 77;

    peers_set(f->nodes[0].peers, &other, 1);
    peers_set(f->nodes[1].peers, &first, 1);
    peer_run_until(f, second_has_dialled);
    assert_false(f->nodes[1].is_up);
    peer_find(f->nodes[1].peers, 1)->retry_at_ms = UINT64_MAX; /* Its pause never ends. */

    peer_meet(f);

    peer_run_until(f, peer_both_up);
}

static void a_node_that_joins_may_be_visited_and_may_connect(void **state)
{
    struct peer_fixture *f = *state;

    f->nodes[1].identity = IDENTITY_PENDING; /* With an id that the table of the other has. */
    peer_meet(f);
    peer_run_until(f, peer_both_up);
}

/* Each of these ends the connection, and node 2 is still served. */
static void garbage_ends_the_connection(void **state)
{
    static const char http[] = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
    struct peer_fixture *f = *state;
    struct frame frame = peer_good_hello(PURPOSE_CONTROL);
    struct buffer bytes = BUFFER_EMPTY;
    struct buffer said = BUFFER_EMPTY;
    int fd;

    peer_meet(f);
    fd = peer_raw_connect(&f->nodes[0]);
    peer_raw_write(fd, http, sizeof http - 1);
    peer_raw_read_to_end(f, fd, &said);
    assert_int_equal(said.size, 0);

    wire_put_u32(&bytes, CHANNEL_HANDSHAKE_BYTES); /* Too large before the greeting. */
    fd = peer_raw_connect(&f->nodes[0]);
    peer_raw_write(fd, bytes.data, bytes.size);
    peer_raw_read_to_end(f, fd, &said);
    assert_int_equal(said.size, 0);

    buffer_clear(&bytes);
    frame_encode(&frame, &bytes);
    bytes.data[bytes.size - 1] ^= 1;
    fd = peer_raw_connect(&f->nodes[0]);
    peer_raw_write(fd, bytes.data, bytes.size);
    peer_raw_read_to_end(f, fd, &said);
    assert_int_equal(said.size, 0);

    /* After a good greeting, a frame beyond all limits. */
    buffer_clear(&bytes);
    frame_encode(&frame, &bytes);
    wire_put_u32(&bytes, LIMIT_FRAME_BYTES);
    fd = peer_raw_connect(&f->nodes[0]);
    peer_raw_write(fd, bytes.data, bytes.size);
    peer_raw_read_to_end(f, fd, &said);

    /* And one that has no business there. */
    buffer_clear(&bytes);
    frame_encode(&frame, &bytes);
    frame_encode(&frame, &bytes);
    fd = peer_raw_connect(&f->nodes[0]);
    peer_raw_write(fd, bytes.data, bytes.size);
    peer_raw_read_to_end(f, fd, &said);

    peer_run_until(f, peer_both_up);
    buffer_close(&bytes);
    buffer_close(&said);
}

static void cut_silent_guests_soon(struct peer_node *node)
{
    peer_close_node(node);
    node->handshake_ms = 100;
    peer_open_node(node, "127.0.0.1:0");
}

static void who_says_nothing_is_cut(void **state)
{
    struct peer_fixture *f = *state;
    struct buffer said = BUFFER_EMPTY;
    struct frame frame = peer_good_hello(PURPOSE_CONTROL);
    struct buffer bytes = BUFFER_EMPTY;
    int fd;

    cut_silent_guests_soon(&f->nodes[0]);
    fd = peer_raw_connect(&f->nodes[0]);
    peer_raw_read_to_end(f, fd, &said);
    assert_int_equal(said.size, 0);

    frame_encode(&frame, &bytes);
    fd = peer_raw_connect(&f->nodes[0]);
    peer_raw_write(fd, bytes.data, bytes.size - 1); /* Half a greeting. */
    peer_raw_read_to_end(f, fd, &said);
    assert_int_equal(said.size, 0);
    buffer_close(&bytes);
    buffer_close(&said);
}

static void a_flood_of_silent_connections_is_bounded(void **state)
{
    struct peer_fixture *f = *state;
    struct buffer said = BUFFER_EMPTY;
    int fds[100];

    cut_silent_guests_soon(&f->nodes[0]);
    for (unsigned i = 0; i < 100; i++) {
        fds[i] = peer_raw_connect(&f->nodes[0]);
    }
    for (unsigned i = 0; i < 100; i++) {
        peer_raw_read_to_end(f, fds[i], &said);
    }
    peer_meet(f);
    peer_run_until(f, peer_both_up);
    buffer_close(&said);
}

/* Strangers that say nothing, or visitors that ask nothing, do not keep members out. */
static void a_member_gets_in_among_strangers(void **state)
{
    struct peer_fixture *f = *state;
    struct buffer visit = BUFFER_EMPTY;
    struct frame frame = peer_good_hello(PURPOSE_JOIN);
    int fds[100];

    frame_encode(&frame, &visit);
    for (unsigned i = 0; i < 100; i++) {
        fds[i] = peer_raw_connect(&f->nodes[0]);
        if (i % 2 == 0) {
            peer_raw_write(fds[i], visit.data, visit.size);
        }
    }
    peer_meet(f);
    peer_run_until(f, peer_both_up);
    for (unsigned i = 0; i < 100; i++) {
        assert_int_equal(close(fds[i]), 0);
    }
    buffer_close(&visit);
}

static void bytes_behind_the_greeting_of_a_raft_stream_end_it(void **state)
{
    struct peer_fixture *f = *state;
    struct frame frame = peer_good_hello(PURPOSE_RAFT);
    struct buffer bytes = BUFFER_EMPTY;
    struct buffer said = BUFFER_EMPTY;
    int fd;

    peer_meet(f);
    frame_encode(&frame, &bytes);
    buffer_append_byte(&bytes, 1);
    fd = peer_raw_connect(&f->nodes[0]);
    peer_raw_write(fd, bytes.data, bytes.size);
    peer_raw_read_to_end(f, fd, &said);
    buffer_close(&bytes);
    buffer_close(&said);
}

static void an_address_that_others_can_reach_is_refused(void **state)
{
    struct peer_fixture *f = *state;
    const struct peers_options options = {.listen_address = "0.0.0.0:0"};
    struct peers *peers = NULL;
    struct error error;

    assert_int_equal(peers_open(&f->loop, &options, &peers, &error), STATUS_PERMISSION);
    assert_non_null(strstr(error.text, "--allow-insecure-peers"));
    assert_null(peers);
}

static void a_port_in_use_is_told(void **state)
{
    struct peer_fixture *f = *state;
    struct peers_options options = {0};
    struct peers *peers = NULL;
    struct error error;
    char address[32];

    (void)snprintf(address, sizeof address, "127.0.0.1:%u", peers_port(f->nodes[0].peers));
    options.listen_address = address;
    assert_int_equal(peers_open(&f->loop, &options, &peers, &error), STATUS_BUSY);
    assert_non_null(strstr(error.text, address));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, peer_setup, peer_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(frames_arrive_in_order_both_ways),
        TEST(large_frames_arrive_whole),
        TEST(a_control_connection_takes_frames_of_each_control_type),
        TEST(without_a_connection_a_frame_is_lost),
        TEST(a_lost_connection_is_made_again),
        TEST(a_reset_dial_is_repeated_at_once),
        TEST(a_peer_that_does_not_read_is_reset),
        TEST(a_frame_that_is_too_large_ends_only_its_connection),
        TEST(who_is_not_meant_is_refused),
        TEST(members_are_refused_until_the_cluster_is_formed),
        cmocka_unit_test_setup_teardown(a_member_alone_tells_others_that_it_is_of_another_cluster,
                                        peer_setup, peer_teardown),
        TEST(one_that_was_removed_is_told_so),
        TEST(one_that_is_no_member_any_more_is_down),
        TEST(a_member_that_is_not_known_yet_is_met),
        TEST(one_that_knows_nobody_meets_members_too),
        TEST(one_that_was_refused_dials_again_when_the_member_connects),
        TEST(a_node_that_joins_may_be_visited_and_may_connect),
        TEST(garbage_ends_the_connection),
        TEST(who_says_nothing_is_cut),
        TEST(a_flood_of_silent_connections_is_bounded),
        TEST(a_member_gets_in_among_strangers),
        TEST(bytes_behind_the_greeting_of_a_raft_stream_end_it),
        TEST(an_address_that_others_can_reach_is_refused),
        TEST(a_port_in_use_is_told),
    };

    (void)signal(SIGPIPE, SIG_IGN); /* As in the daemon: libuv writes with write(). */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
