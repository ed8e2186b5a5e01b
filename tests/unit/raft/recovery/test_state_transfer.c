/* State transfer between a member that has the state and one that needs it: what arrives is the
 * state that was asked for, however often the connection breaks, and whoever is asked.
 *
 * Both sides run on one loop. The donor's state is written by the test. */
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
#include "raft/recovery/state_receiver.h"
#include "raft/recovery/state_sender.h"
#include "raft/recovery/step_receiver.h"
#include "storage/snapshot/image_import.h"
#include "tests/lib/raft/peer_fixture.h"
#include "tests/lib/storage/state.h"

#define N_ITEMS    160
#define ITEM_BYTES 50000

struct fixture {
    struct peer_fixture *peer; /* Node 1 has the state, node 2 needs it. */
    struct state_fixture *state;
    struct image_spools *spools;
    struct mailbox home;
    struct state_sender *sender;
    struct state_receiver *receiver;
    struct frame_hello hello;
    struct peer_keys keys; /* Of the donor; without an authority, unless a test has one. */
    char images[128];
    char received[128];
    uint64_t sent_before; /* By senders that are closed. */
    uint64_t rate;
    bool is_behind; /* The donor has not executed anything. */
    bool is_urgent;
    bool is_closing;
    unsigned n_done;
    struct image_facts facts;

    struct journal *journal; /* The donor's. It has steps while it is held. */
    char steps[128];
    uint64_t held_after;
    bool has_wrong_hashes; /* In the steps. */
    struct store *own;     /* Of the receiver, after install(). */
    struct applier *applier;
    char installed[128];
    uint64_t caught_up_index;
};

static struct fixture *current;

static bool has_executed(void *data, uint64_t index)
{
    const struct fixture *f = data;

    return !f->is_behind && index <= f->state->index;
}

static bool is_urgent(void *data)
{
    return ((const struct fixture *)data)->is_urgent;
}

static uint64_t held_after(void *data)
{
    return ((const struct fixture *)data)->held_after;
}

static void open_sender(struct fixture *f)
{
    const struct state_sender_options options = {
        .loop = &f->peer->loop,
        .home = &f->home,
        .spools = f->spools,
        .keys = &f->keys,
        .cluster_id = PEER_UUID,
        .bytes_per_second = f->rate,
        .journal = f->journal,
        .has_executed = has_executed,
        .held_after = held_after,
        .is_urgent = is_urgent,
        .data = f,
    };

    f->sender = state_sender_open(&options);
}

static void on_sender_closed(void *data)
{
    struct fixture *f = data;

    f->sender = NULL;
}

static void close_sender(struct fixture *f)
{
    f->sent_before += state_sender_bytes(f->sender);
    state_sender_close(f->sender, on_sender_closed, f);
    while (f->sender != NULL) {
        (void)uv_run(&f->peer->loop, UV_RUN_ONCE);
    }
}

static void on_bulk(struct peer_node *node, uint64_t peer, struct tls_socket *socket)
{
    (void)node;
    assert_int_equal(peer, 2);
    if (current->sender == NULL) {
        tls_socket_close(socket);
    } else {
        state_sender_accept(current->sender, peer, socket);
    }
}

static void on_done(void *data, const struct image_facts *facts)
{
    struct fixture *f = data;

    f->n_done++;
    f->facts = *facts;
}

static void on_caught_up(void *data, uint64_t index)
{
    ((struct fixture *)data)->caught_up_index = index;
}

static void open_receiver(struct fixture *f)
{
    const struct state_receiver_options options = {
        .loop = &f->peer->loop,
        .directory = f->received,
        .hello = &f->hello,
        .data = f,
        .applier = f->applier,
        .on_done = on_done,
        .on_caught_up = on_caught_up,
    };

    f->receiver = state_receiver_open(&options);
}

static void on_receiver_closed(void *data)
{
    struct fixture *f = data;

    f->receiver = NULL;
}

static void close_receiver(struct fixture *f)
{
    state_receiver_close(f->receiver, on_receiver_closed, f);
    while (f->receiver != NULL) {
        (void)uv_run(&f->peer->loop, UV_RUN_ONCE);
    }
}

static void note_step(struct fixture *f)
{
    struct step step = {.first_index = f->state->index,
                        .index = f->state->index,
                        .term = 1,
                        .entry = buffer_slice(&f->state->entry)};

    state_hash(f->state, step.hash);
    step.hash[1] += f->has_wrong_hashes ? 1 : 0;
    journal_append(f->journal, &step);
}

static void put_item(struct fixture *f, unsigned i)
{
    static char value[ITEM_BYTES + 3];
    uint64_t noise = i;
    char key[32];
    struct operation operation;

    for (size_t at = 1; at <= ITEM_BYTES; at++) { /* Does not compress to much less. */
        noise = noise * 6364136223846793005u + 1442695040888963407u;
        value[at] = (char)('a' + (noise >> 40) % 26);
    }
    value[0] = '"';
    value[ITEM_BYTES + 1] = '"';
    (void)snprintf(key, sizeof key, "item/%06u", i);
    operation = item_put(key, value);
    assert_true(outcome_is_success(state_operate(f->state, &operation).first.outcome));
    note_step(f);
}

static void open_journal(struct fixture *f)
{
    const struct journal_options options = {.directory = f->steps, .is_on_demand = true};

    (void)snprintf(f->steps, sizeof f->steps, "%s/journal", f->state->directory);
    assert_int_equal(journal_open(&options, &f->journal, NULL), STATUS_OK);
}

static void close_own(struct fixture *f)
{
    if (f->applier != NULL) {
        applier_close(f->applier);
        f->applier = NULL;
    }
    store_close(f->own);
    f->own = NULL;
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    struct image_spools_options options = {0};

    assert_non_null(f);
    assert_int_equal(peer_setup((void **)&f->peer), 0);
    peer_meet(f->peer);
    f->peer->nodes[0].on_bulk = on_bulk;
    f->peer->nodes[0].feature_level = FEATURE_LEVEL;
    f->state = state_new();
    open_journal(f);
    (void)snprintf(f->installed, sizeof f->installed, "%s/installed", f->state->directory);
    for (unsigned i = 0; i < N_ITEMS; i++) {
        put_item(f, i);
    }
    state_flush(f->state);
    (void)snprintf(f->images, sizeof f->images, "%s/images", f->state->directory);
    (void)snprintf(f->received, sizeof f->received, "%s/received", f->state->directory);
    options.store = f->state->store;
    options.directory = f->images;
    assert_int_equal(image_spools_open(&options, &f->spools, &f->state->error), STATUS_OK);
    assert_int_equal(mailbox_init(&f->home, &f->peer->loop, NULL), STATUS_OK);
    f->hello = peer_good_hello(PURPOSE_BULK).hello;
    current = f;
    open_sender(f);
    open_receiver(f);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    close_receiver(f);
    if (f->sender != NULL) {
        close_sender(f);
    }
    close_own(f);
    journal_close(f->journal);
    assert_int_equal(files_remove_directory(f->steps, NULL), STATUS_OK);
    assert_int_equal(files_remove_directory(f->installed, NULL), STATUS_OK);
    image_spools_close(f->spools);
    mailbox_close(&f->home, NULL);
    assert_int_equal(files_remove_directory(f->received, NULL), STATUS_OK);
    state_free(f->state);
    assert_int_equal(peer_teardown((void **)&f->peer), 0);
    free(f);
    return 0;
}

static struct state_donor donor(const struct fixture *f, uint64_t id)
{
    struct state_donor donor = {.id = id};

    (void)snprintf(donor.address, sizeof donor.address, "127.0.0.1:%u",
                   peers_port(f->peer->nodes[0].peers));
    return donor;
}

static void want(struct fixture *f, uint64_t min_index)
{
    struct state_donor first = donor(f, 1);

    state_receiver_want(f->receiver, min_index, &first, 1);
}

static bool is_done(struct peer_fixture *peer)
{
    (void)peer;
    return current->n_done > 0;
}

static uint64_t sent(const struct fixture *f)
{
    return f->sent_before + state_sender_bytes(f->sender);
}

static uint64_t goal;

static bool has_sent(struct peer_fixture *peer)
{
    (void)peer;
    return sent(current) >= goal;
}

static void run_until_sent(struct fixture *f, uint64_t bytes)
{
    goal = sent(f) + bytes;
    peer_run_until(f->peer, has_sent);
}

/* What is in the directory is the donor's state. */
static void assert_received(struct fixture *f)
{
    const struct store_options options = {.directory = f->received};
    uint64_t hash[2];
    uint64_t got[2];
    struct store *store;
    struct view view = {0};

    state_hash(f->state, hash);
    assert_int_equal(f->n_done, 1);
    assert_int_equal(f->facts.state.applied_index, f->state->index);
    assert_int_equal(store_open(&options, &store, &f->state->error), STATUS_OK);
    assert_int_equal(view_begin(store, &view, NULL), STATUS_OK);
    txn_state_hash(view.txn, got);
    assert_memory_equal(hash, got, sizeof hash);
    view_end(&view);
    view_close(&view);
    store_close(store);
}

static void the_whole_state_arrives(void **state)
{
    struct fixture *f = *state;
    struct state_progress progress;

    want(f, f->state->index);
    run_until_sent(f, 1);
    peer_run_until(f->peer, is_done);
    assert_received(f);
    assert_true(sent(f) > (uint64_t)N_ITEMS * ITEM_BYTES / 4);
    state_receiver_progress(f->receiver, &progress);
    assert_int_equal(progress.donor, 0);
}

static void on_wait_over(uv_timer_t *timer)
{
    *(bool *)timer->data = true;
}

/* Let the loop turn for a while. */
static void run_for(struct fixture *f, uint64_t ms)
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
    struct fixture *f = *state;
    uint64_t first;

    f->rate = 1;
    close_sender(f);
    open_sender(f);
    want(f, f->state->index);
    run_until_sent(f, 1);
    first = sent(f);
    assert_true(first < 1000);
    run_for(f, 200);
    assert_int_equal(sent(f), first);

    f->is_urgent = true;
    peer_run_until(f->peer, is_done);
    assert_received(f);
}

static void a_broken_connection_costs_only_what_was_under_way(void **state)
{
    struct fixture *f = *state;
    uint64_t total;

    want(f, f->state->index);
    for (unsigned i = 0; i < 4; i++) {
        run_until_sent(f, 600000);
        close_sender(f);
        open_sender(f);
    }
    peer_run_until(f->peer, is_done);
    assert_received(f);
    total = sent(f);
    /* Each time four pieces at most. */
    assert_in_range(total, 4 * 600000, (uint64_t)N_ITEMS * ITEM_BYTES + 16 * IMAGE_BLOCK_BYTES);
}

static void a_receiver_that_starts_again_gets_it_too(void **state)
{
    struct fixture *f = *state;

    want(f, f->state->index);
    run_until_sent(f, 1000000);
    close_receiver(f);
    open_receiver(f);
    want(f, f->state->index);
    peer_run_until(f->peer, is_done);
    assert_received(f);
}

static void what_was_begun_of_an_older_image_is_replaced(void **state)
{
    struct fixture *f = *state;

    want(f, f->state->index);
    run_until_sent(f, 1000000);
    put_item(f, 7);
    put_item(f, N_ITEMS);
    state_flush(f->state);
    want(f, f->state->index); /* What comes is too old from now on. */
    peer_run_until(f->peer, is_done);
    assert_received(f);
}

static void another_member_is_asked_if_one_has_nothing(void **state)
{
    struct fixture *f = *state;
    struct state_donor donors[2] = {donor(f, 9), donor(f, 1)}; /* There is no member 9. */

    state_receiver_want(f->receiver, f->state->index, donors, 2);
    peer_run_until(f->peer, is_done);
    assert_received(f);
}

static bool was_refused(struct peer_fixture *peer)
{
    struct state_progress progress;

    (void)peer;
    state_receiver_progress(current->receiver, &progress);
    return state_sender_receivers(current->sender) == 0 && progress.donor == 0;
}

static bool has_guest(struct peer_fixture *peer)
{
    (void)peer;
    return state_sender_receivers(current->sender) > 0;
}

static void a_member_that_is_behind_too_gives_nothing(void **state)
{
    struct fixture *f = *state;

    f->is_behind = true;
    want(f, f->state->index);
    peer_run_until(f->peer, has_guest);
    peer_run_until(f->peer, was_refused);
    assert_int_equal(sent(f), 0);
    f->is_behind = false;
    peer_run_until(f->peer, is_done);
    assert_received(f);
}

/* --- Catching up from the journal --- */

static void hold(struct fixture *f)
{
    journal_hold(f->journal, true);
    f->held_after = f->state->index;
}

static void put_items(struct fixture *f, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        put_item(f, N_ITEMS - 10 + i);
    }
    state_flush(f->state);
}

static void on_applier_failure(void *data, const struct error *error)
{
    (void)data;
    print_error("%s\n", error->text);
    abort(); /* It is another thread. */
}

/* Receive the image, and start with it as a node does. */
static void install(struct fixture *f)
{
    const struct store_options store = {.directory = f->installed};
    struct applier_options applier = {.feature_level = FEATURE_LEVEL,
                                      .on_failure = on_applier_failure};

    want(f, f->state->index);
    peer_run_until(f->peer, is_done);
    close_receiver(f);
    f->n_done = 0;
    assert_int_equal(rename(f->received, f->installed), 0);
    assert_int_equal(store_open(&store, &f->own, NULL), STATUS_OK);
    applier.store = f->own;
    assert_int_equal(applier_open(&applier, &f->applier, NULL), STATUS_OK);
    open_receiver(f);
}

static bool has_caught_up(struct peer_fixture *peer)
{
    (void)peer;
    return current->caught_up_index > 0;
}

static struct state_progress progress_of(const struct fixture *f)
{
    struct state_progress progress;

    state_receiver_progress(f->receiver, &progress);
    return progress;
}

static bool has_first_piece(struct peer_fixture *peer)
{
    (void)peer;
    return progress_of(current).bytes > IMAGE_BLOCK_BYTES;
}

static bool lacks_steps(struct peer_fixture *peer)
{
    (void)peer;
    return progress_of(current).missing_steps > 0;
}

static void an_image_that_the_journal_continues_stays_wanted(void **state)
{
    struct fixture *f = *state;
    uint64_t index = f->state->index;

    hold(f);
    want(f, index);
    peer_run_until(f->peer, has_first_piece);
    put_items(f, 2);
    want(f, f->state->index);
    peer_run_until(f->peer, is_done);

    assert_int_equal(f->facts.state.applied_index, index);
}

static void an_image_from_before_the_hold_is_not_offered(void **state)
{
    struct fixture *f = *state;

    want(f, f->state->index);
    run_until_sent(f, 1);
    close_receiver(f);
    assert_int_equal(files_remove_directory(f->received, NULL), STATUS_OK);
    put_items(f, 2);
    hold(f);
    open_receiver(f);
    want(f, 1);
    peer_run_until(f->peer, is_done);

    assert_received(f);
}

static void steps_come_free_of_the_rate_and_are_flushed(void **state)
{
    struct fixture *f = *state;
    struct store_unflushed unflushed;
    struct machine_position position;
    uint64_t hash[2];

    hold(f);
    install(f);
    f->rate = 1;
    close_sender(f);
    open_sender(f);
    put_items(f, 100); /* Three frames. */
    want(f, f->state->index - 99);
    peer_run_until(f->peer, lacks_steps);
    assert_in_range(progress_of(f).missing_steps, 1, 100);
    peer_run_until(f->peer, has_caught_up);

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
    struct fixture *f = *state;

    install(f);
    put_items(f, 1);
    hold(f);
    put_items(f, 1);
    want(f, f->state->index);
    peer_run_until(f->peer, is_done);

    assert_received(f);
    assert_int_equal(f->caught_up_index, 0);
}

static void a_step_with_another_hash_takes_another_image(void **state)
{
    struct fixture *f = *state;

    hold(f);
    install(f);
    put_items(f, 3);
    f->has_wrong_hashes = true;
    put_items(f, 1);
    f->has_wrong_hashes = false;
    put_items(f, 100);
    want(f, f->state->index - 101);
    peer_run_until(f->peer, is_done);

    assert_received(f);
    assert_int_equal(f->caught_up_index, 0);
}

/* The cluster is idle, so no member has a newer state than the one that differs. */
static void a_state_that_differs_at_the_last_step_is_replaced(void **state)
{
    const struct store_options own = {.directory = ((struct fixture *)*state)->installed};
    struct fixture *f = *state;
    struct operation other = item_put("other", "1");
    struct command command = {
        .ns = slice_of_string("default"), .n_operations = 1, .operations = &other};
    struct machine_position position;
    struct step step = {.term = 1};

    hold(f);
    install(f);
    state_make_entry(f->state, &command, 1);
    step.first_index = step.index = f->state->index + 1;
    step.entry = buffer_slice(&f->state->entry);
    journal_append(f->journal, &step); /* The donor executes another entry at that index. */
    put_items(f, 1);
    want(f, f->state->index);
    peer_run_until(f->peer, is_done);
    close_receiver(f);
    close_own(f); /* Flushes. */
    open_receiver(f);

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

/* --- A donor that needs long for its image --- */

#define SHORT_SILENCE_MS 900 /* The link checks it once a second. */

static struct slow {
    struct donor_link *link;
    bool has_failed;
} slow;

static void on_slow_connected(void *data, const struct frame_hello *welcome)
{
    (void)welcome;
    donor_link_await_work(slow.link, SHORT_SILENCE_MS, *(const uint64_t *)data);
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

/* Does the link give up a donor that says nothing, while @listed is named as a donor? */
static bool gives_up(struct fixture *f, uint64_t listed, uint64_t limit_ms, unsigned turns)
{
    const struct donor_link_options options = {.loop = &f->peer->loop,
                                               .hello = &f->hello,
                                               .data = &limit_ms,
                                               .on_connected = on_slow_connected,
                                               .on_failed = on_slow_failed};
    struct state_donor named = donor(f, 1);

    slow = (struct slow){.link = donor_link_open(&options)};
    donor_link_set_donors(slow.link, &named, 1);
    peer_run_until(f->peer, has_guest);
    named = donor(f, listed);
    for (unsigned i = 0; i < turns && !slow.has_failed; i++) {
        uv_sleep(10);
        uv_update_time(&f->peer->loop);
        donor_link_set_donors(slow.link, &named, 1);
        (void)uv_run(&f->peer->loop, UV_RUN_NOWAIT);
    }
    donor_link_close(slow.link, on_slow_closed, NULL);
    while (slow.link != NULL) {
        (void)uv_run(&f->peer->loop, UV_RUN_ONCE);
    }
    peer_run_until(f->peer, was_refused);
    return slow.has_failed;
}

static void a_donor_that_writes_its_image_is_awaited_while_it_is_heard(void **state)
{
    assert_false(gives_up(*state, 1, UINT32_MAX, 250));
    assert_true(gives_up(*state, 9, UINT32_MAX, 3000));
    assert_true(gives_up(*state, 1, 1, 3000));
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

static void assert_cut_for(struct fixture *f, struct frame frame)
{
    struct state_donor to = donor(f, 1);
    struct dial *dial;
    struct dial_options options = {
        .address = to.address, .hello = &f->hello, .cb = on_rude_dialled};

    rude = (struct rude){.frame = frame};
    assert_int_equal(dial_start(&f->peer->loop, &options, &dial, NULL), STATUS_OK);
    peer_run_until(f->peer, is_broken);
    peer_run_until(f->peer, was_refused);
    assert_int_equal(sent(f), 0);
}

static void receivers_that_are_out_of_order_are_cut_off(void **state)
{
    struct fixture *f = *state;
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
    return state_sender_receivers(current->sender) == 1;
}

static void store_new_authority(const char *path)
{
    struct authority *authority = authority_new();

    assert_int_equal(authority_file_store(path, authority, NULL), STATUS_OK);
    authority_release(authority);
}

static void who_has_only_the_last_key_gets_nothing_more(void **state)
{
    struct fixture *f = *state;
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
    to = donor(f, 1);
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
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(the_whole_state_arrives),
        TEST(nothing_is_sent_that_the_rate_does_not_allow),
        TEST(a_broken_connection_costs_only_what_was_under_way),
        TEST(a_receiver_that_starts_again_gets_it_too),
        TEST(what_was_begun_of_an_older_image_is_replaced),
        TEST(another_member_is_asked_if_one_has_nothing),
        TEST(a_member_that_is_behind_too_gives_nothing),
        TEST(an_image_that_the_journal_continues_stays_wanted),
        TEST(an_image_from_before_the_hold_is_not_offered),
        TEST(steps_come_free_of_the_rate_and_are_flushed),
        TEST(a_gap_in_the_journal_takes_another_image),
        TEST(a_step_with_another_hash_takes_another_image),
        TEST(a_state_that_differs_at_the_last_step_is_replaced),
        cmocka_unit_test(steps_that_are_cut_or_do_not_follow_are_refused),
        cmocka_unit_test(missing_steps_that_grow_are_noticed),
        TEST(a_donor_that_writes_its_image_is_awaited_while_it_is_heard),
        TEST(receivers_that_are_out_of_order_are_cut_off),
        TEST(who_has_only_the_last_key_gets_nothing_more),
    };

    assert_true(signal(SIGPIPE, SIG_IGN) != SIG_ERR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
