/* State transfer between a member that has the state and one that needs it: what arrives is the
 * state that was asked for, however often the connection breaks, and whoever is asked. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/files.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/raft/transfer_fixture.h"

static void the_whole_state_arrives(void **state)
{
    struct transfer_fixture *f = *state;
    struct state_progress progress;

    transfer_want(f, f->state->index);
    transfer_run_until_sent(f, 1);
    peer_run_until(f->peer, transfer_is_done);
    transfer_assert_received(f);
    assert_true(transfer_sent(f) > (uint64_t)TRANSFER_ITEMS * TRANSFER_ITEM_BYTES / 4);
    state_receiver_progress(f->receiver, &progress);
    assert_int_equal(progress.donor, 0);
}

static void on_wait_over(uv_timer_t *timer)
{
    *(bool *)timer->data = true;
}

/* Let the loop turn for a while. */
static void run_for(struct transfer_fixture *f, uint64_t ms)
{
    bool is_over = false;
    uv_timer_t timer;

    assert_int_equal(uv_timer_init(&f->peer->loop, &timer), 0);
    timer.data = &is_over;
    assert_int_equal(uv_timer_start(&timer, on_wait_over, ms, 0), 0);
    while (!is_over) {
        (void)uv_run(&f->peer->loop, UV_RUN_ONCE);
    }
    uv_close((uv_handle_t *)&timer, NULL);
    (void)uv_run(&f->peer->loop, UV_RUN_NOWAIT);
}

/* By what a piece holds, not by how small it gets: the header's 100 bytes are paid after minutes.
 */
static void nothing_is_sent_that_the_rate_does_not_allow(void **state)
{
    struct transfer_fixture *f = *state;
    uint64_t first;

    f->rate = 1;
    transfer_close_sender(f);
    transfer_open_sender(f);
    transfer_want(f, f->state->index);
    transfer_run_until_sent(f, 1);
    first = transfer_sent(f);
    assert_true(first < 1000);
    run_for(f, 200);
    assert_int_equal(transfer_sent(f), first);

    f->is_urgent = true;
    peer_run_until(f->peer, transfer_is_done);
    transfer_assert_received(f);
}

static void a_broken_connection_costs_only_what_was_under_way(void **state)
{
    struct transfer_fixture *f = *state;
    uint64_t total;

    transfer_want(f, f->state->index);
    for (unsigned i = 0; i < 4; i++) {
        transfer_run_until_sent(f, 600000);
        transfer_close_sender(f);
        transfer_open_sender(f);
    }
    peer_run_until(f->peer, transfer_is_done);
    transfer_assert_received(f);
    total = transfer_sent(f);
    /* Each time four pieces at most. */
    assert_in_range(total, 4 * 600000,
                    (uint64_t)TRANSFER_ITEMS * TRANSFER_ITEM_BYTES + 16 * IMAGE_BLOCK_BYTES);
}

static void a_receiver_that_starts_again_gets_it_too(void **state)
{
    struct transfer_fixture *f = *state;

    transfer_want(f, f->state->index);
    transfer_run_until_sent(f, 1000000);
    transfer_close_receiver(f);
    transfer_open_receiver(f);
    transfer_want(f, f->state->index);
    peer_run_until(f->peer, transfer_is_done);
    transfer_assert_received(f);
}

static void what_was_begun_of_an_older_image_is_replaced(void **state)
{
    struct transfer_fixture *f = *state;

    transfer_want(f, f->state->index);
    transfer_run_until_sent(f, 1000000);
    transfer_put_item(f, 7);
    transfer_put_item(f, TRANSFER_ITEMS);
    state_flush(f->state);
    transfer_want(f, f->state->index); /* What comes is too old from now on. */
    peer_run_until(f->peer, transfer_is_done);
    transfer_assert_received(f);
}

static void another_member_is_asked_if_one_has_nothing(void **state)
{
    struct transfer_fixture *f = *state;
    struct state_donor donors[2] = {transfer_donor(f, 9),
                                    transfer_donor(f, 1)}; /* There is no member 9. */

    state_receiver_want(f->receiver, f->state->index, donors, 2);
    peer_run_until(f->peer, transfer_is_done);
    transfer_assert_received(f);
}

static bool was_refused(struct peer_fixture *peer)
{
    struct state_progress progress;

    (void)peer;
    state_receiver_progress(transfer_current->receiver, &progress);
    return state_sender_receivers(transfer_current->sender) == 0 && progress.donor == 0;
}

static bool has_guest(struct peer_fixture *peer)
{
    (void)peer;
    return state_sender_receivers(transfer_current->sender) > 0;
}

static void a_member_that_is_behind_too_gives_nothing(void **state)
{
    struct transfer_fixture *f = *state;

    f->is_behind = true;
    transfer_want(f, f->state->index);
    peer_run_until(f->peer, has_guest);
    peer_run_until(f->peer, was_refused);
    assert_int_equal(transfer_sent(f), 0);
    f->is_behind = false;
    peer_run_until(f->peer, transfer_is_done);
    transfer_assert_received(f);
}

/* --- A silent donor --- */

#define SHORT_SILENCE_MS 900 /* The link checks it once a second. */

static struct slow {
    struct donor_link *link;
    bool has_failed;
} slow;

static void on_slow_connected(void *data)
{
    (void)data;
    donor_link_await(slow.link, SHORT_SILENCE_MS);
}

static void on_slow_failed(void *data)
{
    (void)data;
    slow.has_failed = true;
    donor_link_stop(slow.link);
}

static void on_slow_closed(void *data)
{
    (void)data;
    slow.link = NULL;
}

static bool has_given_up(struct peer_fixture *peer)
{
    (void)peer;
    return slow.has_failed;
}

static void a_donor_that_says_nothing_is_given_up(void **state)
{
    struct transfer_fixture *f = *state;
    const struct donor_link_options options = {.loop = &f->peer->loop,
                                               .hello = &f->hello,
                                               .on_connected = on_slow_connected,
                                               .on_failed = on_slow_failed};
    const struct state_donor donor = transfer_donor(f, 1);

    slow = (struct slow){.link = donor_link_open(&options)};
    donor_link_set_donors(slow.link, &donor, 1);
    peer_run_until(f->peer, has_guest);
    assert_false(slow.has_failed);

    peer_run_until(f->peer, has_given_up);

    donor_link_close(slow.link, on_slow_closed, NULL);
    while (slow.link != NULL) {
        (void)uv_run(&f->peer->loop, UV_RUN_ONCE);
    }
    peer_run_until(f->peer, was_refused);
}

/* --- Receivers out of order --- */

struct rude {
    struct channel *channel;
    bool is_broken;
    struct frame frame; /* What is said. */
};

static struct rude rude;

static void on_rude_frame(void *data, struct channel *channel, const struct frame *frame)
{
    (void)data;
    (void)channel;
    assert_int_equal(frame->type, FRAME_STATE_OFFER);
}

static void on_rude_broken(void *data, struct channel *channel, const struct error *error)
{
    (void)data;
    (void)error;
    rude.is_broken = true;
    channel_close(channel);
}

static void on_rude_dialled(void *data, struct channel *channel, const struct frame_hello *welcome,
                            const struct error *error)
{
    static const struct channel_events events = {.on_frame = on_rude_frame,
                                                 .on_broken = on_rude_broken};

    (void)data;
    (void)welcome;
    (void)error;
    assert_non_null(channel);
    channel_set_owner(channel, &events, NULL);
    for (unsigned i = 0; i < 32; i++) {
        (void)channel_send(channel, &rude.frame);
    }
    channel_flush(channel);
}

static bool is_broken(struct peer_fixture *peer)
{
    (void)peer;
    return rude.is_broken;
}

static void assert_cut_for(struct transfer_fixture *f, struct frame frame)
{
    struct state_donor to = transfer_donor(f, 1);
    struct dial *dial;
    struct dial_options options = {
        .address = to.address, .hello = &f->hello, .cb = on_rude_dialled};

    rude = (struct rude){.frame = frame};
    assert_int_equal(dial_start(&f->peer->loop, &options, &dial, NULL), STATUS_OK);
    peer_run_until(f->peer, is_broken);
    peer_run_until(f->peer, was_refused);
    assert_int_equal(transfer_sent(f), 0);
}

static void receivers_that_are_out_of_order_are_cut_off(void **state)
{
    struct transfer_fixture *f = *state;
    struct frame frame = {.type = FRAME_STATE_PULL};

    assert_cut_for(f, frame); /* Of no image. */
    frame = (struct frame){.type = FRAME_STATE_ASK};
    assert_cut_for(f, frame); /* 32 times. */
    frame = (struct frame){.type = FRAME_STATUS};
    assert_cut_for(f, frame);
}

static void on_quiet_dialled(void *data, struct channel *channel, const struct frame_hello *welcome,
                             const struct error *error)
{
    static const struct channel_events events = {.on_frame = on_rude_frame,
                                                 .on_broken = on_rude_broken};

    (void)data;
    (void)welcome;
    if (channel == NULL) {
        fail_msg("%s", error->text);
    }
    channel_set_owner(channel, &events, NULL);
}

static bool has_receiver(struct peer_fixture *peer)
{
    (void)peer;
    return state_sender_receivers(transfer_current->sender) == 1;
}

static void store_new_authority(const char *path)
{
    struct authority *authority = authority_new();

    assert_int_equal(authority_file_store(path, authority, NULL), STATUS_OK);
    authority_release(authority);
}

static void who_has_only_the_last_key_gets_nothing_more(void **state)
{
    struct transfer_fixture *f = *state;
    char *path = files_join(f->state->directory, "/authority.pem");
    struct dial_options options = {
        .hello = &f->hello, .keys = &f->keys, .way = DIAL_ENCRYPTED, .cb = on_quiet_dialled};
    struct state_donor to;
    struct dial *dial;

    store_new_authority(path);
    assert_int_equal(authority_file_open(path, &f->keys.authority, NULL), STATUS_OK);
    peer_close_node(&f->peer->nodes[0]);
    f->peer->nodes[0].keys = &f->keys;
    peer_open_node(&f->peer->nodes[0], "127.0.0.1:0");
    peer_meet(f->peer);
    to = transfer_donor(f, 1);
    options.address = to.address;
    rude = (struct rude){.is_broken = false};
    assert_int_equal(dial_start(&f->peer->loop, &options, &dial, NULL), STATUS_OK);
    peer_run_until(f->peer, has_receiver);

    store_new_authority(path);
    authority_file_look(f->keys.authority);
    peer_run_until(f->peer, is_broken);
    peer_close_node(&f->peer->nodes[0]);
    authority_file_close(f->keys.authority);
    f->keys.authority = NULL;
    free(path);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, transfer_setup, transfer_teardown)
    const struct CMUnitTest tests[] = {
        TEST(the_whole_state_arrives),
        TEST(nothing_is_sent_that_the_rate_does_not_allow),
        TEST(a_broken_connection_costs_only_what_was_under_way),
        TEST(a_receiver_that_starts_again_gets_it_too),
        TEST(what_was_begun_of_an_older_image_is_replaced),
        TEST(another_member_is_asked_if_one_has_nothing),
        TEST(a_member_that_is_behind_too_gives_nothing),
        TEST(a_donor_that_says_nothing_is_given_up),
        TEST(receivers_that_are_out_of_order_are_cut_off),
        TEST(who_has_only_the_last_key_gets_nothing_more),
    };

    assert_true(signal(SIGPIPE, SIG_IGN) != SIG_ERR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
