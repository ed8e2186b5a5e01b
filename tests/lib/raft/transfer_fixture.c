#include "tests/lib/raft/transfer_fixture.h"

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
#include "storage/schema/feature.h"

struct transfer_fixture *transfer_current;

static bool has_executed(void *data, uint64_t index)
{
    const struct transfer_fixture *f = data;

    return !f->is_behind && index <= f->state->index;
}

static bool is_urgent(void *data)
{
    return ((const struct transfer_fixture *)data)->is_urgent;
}

static uint64_t held_after(void *data)
{
    return ((const struct transfer_fixture *)data)->held_after;
}

static struct feeds *feeds(void *data)
{
    return ((const struct transfer_fixture *)data)->feeds;
}

static bool is_small(void *data)
{
    return !((const struct transfer_fixture *)data)->is_large;
}

void transfer_open_sender(struct transfer_fixture *f)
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
        .node_id = 1,
        .feeds = feeds,
        .is_small = is_small,
        .is_urgent = is_urgent,
        .data = f,
    };

    f->sender = state_sender_open(&options);
}

static void on_sender_closed(void *data)
{
    struct transfer_fixture *f = data;

    f->sender = NULL;
}

void transfer_close_sender(struct transfer_fixture *f)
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
    if (transfer_current->sender == NULL) {
        tls_socket_close(socket);
    } else {
        state_sender_accept(transfer_current->sender, peer, socket);
    }
}

static void on_done(void *data, const struct image_facts *facts)
{
    struct transfer_fixture *f = data;

    f->n_done++;
    f->facts = *facts;
}

static void on_caught_up(void *data, uint64_t index)
{
    ((struct transfer_fixture *)data)->caught_up_index = index;
}

static uint64_t executed_index(void *data)
{
    const struct transfer_fixture *f = data;

    return f->executed_index;
}

void transfer_open_receiver(struct transfer_fixture *f)
{
    const struct state_receiver_options options = {
        .loop = &f->peer->loop,
        .directory = f->received,
        .hello = &f->hello,
        .data = f,
        .applier = f->applier,
        .executed_index = executed_index,
        .own = f->own_state,
        .silence_ms = f->silence_ms,
        .on_done = on_done,
        .on_caught_up = on_caught_up,
    };

    f->receiver = state_receiver_open(&options);
}

static void on_receiver_closed(void *data)
{
    struct transfer_fixture *f = data;

    f->receiver = NULL;
}

void transfer_close_receiver(struct transfer_fixture *f)
{
    state_receiver_close(f->receiver, on_receiver_closed, f);
    while (f->receiver != NULL) {
        (void)uv_run(&f->peer->loop, UV_RUN_ONCE);
    }
}

void transfer_note_step(struct transfer_fixture *f)
{
    struct step step = {.first_index = f->state->index,
                        .index = f->state->index,
                        .term = 1,
                        .entry = buffer_slice(&f->state->entry)};

    state_hash(f->state, step.hash);
    step.hash[1] += f->has_wrong_hashes ? 1 : 0;
    journal_append(f->journal, &step);
}

void transfer_put_item(struct transfer_fixture *f, unsigned i)
{
    static char value[TRANSFER_ITEM_BYTES + 3];
    uint64_t noise = i;
    char key[32];
    struct operation operation;

    for (size_t at = 1; at <= TRANSFER_ITEM_BYTES; at++) { /* Does not compress to much less. */
        noise = noise * 6364136223846793005u + 1442695040888963407u;
        value[at] = (char)('a' + (noise >> 40) % 26);
    }
    value[0] = '"';
    value[TRANSFER_ITEM_BYTES + 1] = '"';
    (void)snprintf(key, sizeof key, "item/%06u", i);
    operation = item_put(key, value);
    assert_true(outcome_is_success(state_operate(f->state, &operation).first.outcome));
    transfer_note_step(f);
}

static void open_journal(struct transfer_fixture *f)
{
    const struct journal_options options = {.directory = f->steps, .is_on_demand = true};

    (void)snprintf(f->steps, sizeof f->steps, "%s/journal", f->state->directory);
    assert_int_equal(journal_open(&options, &f->journal, NULL), STATUS_OK);
}

void transfer_close_own(struct transfer_fixture *f)
{
    if (f->applier != NULL) {
        applier_close(f->applier);
        f->applier = NULL;
    }
    store_close(f->own);
    f->own = NULL;
}

int transfer_setup(void **state)
{
    struct transfer_fixture *f = calloc(1, sizeof *f);
    struct image_spools_options options = {0};

    assert_non_null(f);
    assert_int_equal(peer_setup((void **)&f->peer), 0);
    peer_meet(f->peer);
    f->peer->nodes[0].on_bulk = on_bulk;
    f->state = state_new();
    open_journal(f);
    (void)snprintf(f->installed, sizeof f->installed, "%s/installed", f->state->directory);
    for (unsigned i = 0; i < TRANSFER_ITEMS; i++) {
        transfer_put_item(f, i);
    }
    state_flush(f->state);
    (void)snprintf(f->images, sizeof f->images, "%s/images", f->state->directory);
    (void)snprintf(f->received, sizeof f->received, "%s/received", f->state->directory);
    options.store = f->state->store;
    options.directory = f->images;
    assert_int_equal(image_spools_open(&options, &f->spools, &f->state->error), STATUS_OK);
    assert_int_equal(mailbox_init(&f->home, &f->peer->loop, NULL), STATUS_OK);
    f->hello = peer_good_hello(PURPOSE_BULK).hello;
    f->hello.peer_address = slice_of_string(f->peer->nodes[1].address);
    transfer_current = f;
    transfer_open_sender(f);
    transfer_open_receiver(f);
    *state = f;
    return 0;
}

int transfer_teardown(void **state)
{
    struct transfer_fixture *f = *state;

    transfer_close_receiver(f);
    if (f->sender != NULL) {
        transfer_close_sender(f);
    }
    feeds_close(f->feeds);
    transfer_close_own(f);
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

struct state_donor transfer_donor(const struct transfer_fixture *f, uint64_t id)
{
    struct state_donor donor = {.id = id};

    (void)snprintf(donor.address, sizeof donor.address, "127.0.0.1:%u",
                   peers_port(f->peer->nodes[0].peers));
    return donor;
}

void transfer_want(struct transfer_fixture *f, uint64_t min_index)
{
    struct state_donor first = transfer_donor(f, 1);

    state_receiver_want(f->receiver, min_index, &first, 1);
}

bool transfer_is_done(struct peer_fixture *peer)
{
    (void)peer;
    return transfer_current->n_done > 0;
}

static void on_applier_failure(void *data, const struct error *error)
{
    (void)data;
    print_error("%s\n", error->text);
    abort(); /* It is another thread. */
}

void transfer_install(struct transfer_fixture *f)
{
    const struct store_options store = {.directory = f->installed};
    struct applier_options applier = {.feature_level = FEATURE_LEVEL,
                                      .on_failure = on_applier_failure};

    transfer_want(f, f->state->index);
    peer_run_until(f->peer, transfer_is_done);
    transfer_close_receiver(f);
    f->n_done = 0;
    assert_int_equal(rename(f->received, f->installed), 0);
    assert_int_equal(store_open(&store, &f->own, NULL), STATUS_OK);
    applier.store = f->own;
    assert_int_equal(applier_open(&applier, &f->applier, NULL), STATUS_OK);
    f->own_state = (struct own_state){.index = f->facts.state.applied_index, .is_received = true};
    transfer_open_receiver(f);
}

bool transfer_has_caught_up(struct peer_fixture *peer)
{
    (void)peer;
    return transfer_current->caught_up_index > 0;
}

uint64_t transfer_sent(const struct transfer_fixture *f)
{
    return f->sent_before + state_sender_bytes(f->sender);
}

static uint64_t goal;

static bool has_sent(struct peer_fixture *peer)
{
    (void)peer;
    return transfer_sent(transfer_current) >= goal;
}

void transfer_run_until_sent(struct transfer_fixture *f, uint64_t bytes)
{
    goal = transfer_sent(f) + bytes;
    peer_run_until(f->peer, has_sent);
}

void transfer_assert_received(struct transfer_fixture *f)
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
