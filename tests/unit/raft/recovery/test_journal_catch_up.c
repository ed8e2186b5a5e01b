/* A node that has received an image catches up from the journal of its donor, or takes another
 * image. */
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
#include "raft/recovery/received.h"
#include "raft/recovery/step_receiver.h"
#include "tests/lib/raft/transfer_fixture.h"

static void hold(struct transfer_fixture *f)
{
    journal_hold(f->journal, true);
    f->held_after = f->state->index;
}

static void put_items(struct transfer_fixture *f, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        transfer_put_item(f, TRANSFER_ITEMS - 10 + i);
    }
    state_flush(f->state);
}

static struct state_progress progress_of(const struct transfer_fixture *f)
{
    struct state_progress progress;

    state_receiver_progress(f->receiver, &progress);
    return progress;
}

static bool has_first_piece(struct peer_fixture *peer)
{
    (void)peer;
    return progress_of(transfer_current).bytes > IMAGE_BLOCK_BYTES;
}

static bool lacks_steps(struct peer_fixture *peer)
{
    (void)peer;
    return progress_of(transfer_current).missing_steps > 0;
}

static void an_image_that_the_journal_continues_stays_wanted(void **state)
{
    struct transfer_fixture *f = *state;
    uint64_t index = f->state->index;

    hold(f);
    transfer_want(f, index);
    peer_run_until(f->peer, has_first_piece);
    put_items(f, 2);
    transfer_want(f, f->state->index);
    peer_run_until(f->peer, transfer_is_done);

    assert_int_equal(f->facts.state.applied_index, index);
}

static void an_image_from_before_the_hold_is_not_offered(void **state)
{
    struct transfer_fixture *f = *state;

    transfer_want(f, f->state->index);
    transfer_run_until_sent(f, 1);
    transfer_close_receiver(f);
    assert_int_equal(files_remove_directory(f->received, NULL), STATUS_OK);
    put_items(f, 2);
    hold(f);
    transfer_open_receiver(f);
    transfer_want(f, 1);
    peer_run_until(f->peer, transfer_is_done);

    transfer_assert_received(f);
}

static void steps_come_free_of_the_rate_and_are_flushed(void **state)
{
    struct transfer_fixture *f = *state;
    struct store_unflushed unflushed;
    struct machine_position position;
    uint64_t hash[2];

    hold(f);
    transfer_install(f);
    f->rate = 1;
    transfer_close_sender(f);
    transfer_open_sender(f);
    put_items(f, 100); /* Three frames. */
    transfer_want(f, f->state->index - 99);
    peer_run_until(f->peer, lacks_steps);
    assert_in_range(progress_of(f).missing_steps, 1, 100);
    peer_run_until(f->peer, transfer_has_caught_up);

    assert_int_equal(f->caught_up_index, f->state->index);
    store_unflushed(f->own, &unflushed);
    assert_true(unflushed.is_empty && !unflushed.is_flushing);
    assert_int_equal(machine_position(f->own, &position, NULL), STATUS_OK);
    state_hash(f->state, hash);
    assert_memory_equal(position.hash, hash, sizeof hash);
    assert_int_equal(position.stored, 0); /* None of it is in the node's own log. */
    assert_int_equal(f->n_done, 0);
}

static void a_gap_in_the_journal_takes_another_image(void **state)
{
    struct transfer_fixture *f = *state;

    transfer_install(f);
    put_items(f, 1);
    hold(f);
    put_items(f, 1);
    transfer_want(f, f->state->index);
    peer_run_until(f->peer, transfer_is_done);

    transfer_assert_received(f);
    assert_int_equal(f->caught_up_index, 0);
}

static void a_step_with_another_hash_takes_another_image(void **state)
{
    struct transfer_fixture *f = *state;

    hold(f);
    transfer_install(f);
    put_items(f, 3);
    f->has_wrong_hashes = true;
    put_items(f, 1);
    f->has_wrong_hashes = false;
    put_items(f, 100);
    transfer_want(f, f->state->index - 101);
    peer_run_until(f->peer, transfer_is_done);

    transfer_assert_received(f);
    assert_int_equal(f->caught_up_index, 0);
}

/* The cluster is idle, so no member has a newer state than the one that differs. */
static void a_state_that_differs_at_the_last_step_is_replaced(void **state)
{
    const struct store_options own = {.directory = ((struct transfer_fixture *)*state)->installed};
    struct transfer_fixture *f = *state;
    struct operation other = item_put("other", "1");
    struct command command = {
        .ns = slice_of_string("default"), .n_operations = 1, .operations = &other};
    struct machine_position position;
    struct step step = {.term = 1};

    hold(f);
    transfer_install(f);
    state_make_entry(f->state, &command, 1);
    step.first_index = step.index = f->state->index + 1;
    step.entry = buffer_slice(&f->state->entry);
    journal_append(f->journal, &step); /* The donor executes another entry at that index. */
    put_items(f, 1);
    transfer_want(f, f->state->index);
    peer_run_until(f->peer, transfer_is_done);
    transfer_close_receiver(f);
    transfer_close_own(f); /* Flushes. */
    transfer_open_receiver(f);

    assert_int_equal(received_install(f->received, f->installed, NULL), STATUS_OK);
    assert_int_equal(store_open(&own, &f->own, NULL), STATUS_OK);
    assert_int_equal(machine_position(f->own, &position, NULL), STATUS_OK);
    state_hash(f->state, step.hash);
    assert_memory_equal(position.hash, step.hash, sizeof step.hash);
}

static void steps_that_are_cut_or_do_not_follow_are_refused(void **state)
{
    struct buffer steps = BUFFER_EMPTY;
    uint64_t last = 0;

    (void)state;
    step_append(&steps, &(struct step){.first_index = 5, .index = 7});
    assert_int_equal(catch_up_check(buffer_slice(&steps), 4, &last, NULL), STATUS_OK);
    assert_int_equal(last, 7);
    assert_int_equal(catch_up_check(buffer_slice(&steps), 3, &last, NULL), STATUS_CORRUPT);
    assert_int_equal(catch_up_check(slice_of(steps.data, steps.size - 1), 4, &last, NULL),
                     STATUS_CORRUPT);
    step_append(&steps, &(struct step){.first_index = 9, .index = 9});
    assert_int_equal(catch_up_check(buffer_slice(&steps), 4, &last, NULL), STATUS_CORRUPT);
    buffer_close(&steps);
}

static void missing_steps_that_grow_are_noticed(void **state)
{
    struct step_trend trend = {0};

    (void)state;
    step_trend_note(&trend, 100, 5000);
    step_trend_note(&trend, 101, 5000 + STEP_TREND_MS - 1);
    assert_false(trend.is_growing);
    step_trend_note(&trend, 101, 5000 + STEP_TREND_MS);
    assert_true(trend.is_growing);
    step_trend_note(&trend, 101, 5000 + 2 * STEP_TREND_MS);
    assert_false(trend.is_growing);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, transfer_setup, transfer_teardown)
    const struct CMUnitTest tests[] = {
        TEST(an_image_that_the_journal_continues_stays_wanted),
        TEST(an_image_from_before_the_hold_is_not_offered),
        TEST(steps_come_free_of_the_rate_and_are_flushed),
        TEST(a_gap_in_the_journal_takes_another_image),
        TEST(a_step_with_another_hash_takes_another_image),
        TEST(a_state_that_differs_at_the_last_step_is_replaced),
        cmocka_unit_test(steps_that_are_cut_or_do_not_follow_are_refused),
        cmocka_unit_test(missing_steps_that_grow_are_noticed),
    };

    assert_true(signal(SIGPIPE, SIG_IGN) != SIG_ERR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
