/* For tests: a member that has a state and one that needs it, both on one loop. The test writes the
 * donor's state. */
#ifndef HOLDFAST_TESTS_TRANSFER_FIXTURE_H
#define HOLDFAST_TESTS_TRANSFER_FIXTURE_H

#include "raft/recovery/state_receiver.h"
#include "raft/recovery/state_sender.h"
#include "storage/snapshot/image_import.h"
#include "tests/lib/raft/peer_fixture.h"
#include "tests/lib/storage/state.h"

#define TRANSFER_ITEMS      160
#define TRANSFER_ITEM_BYTES 50000

struct transfer_fixture {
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
    struct feeds *feeds; /* Of the donor; NULL: it has no archive. */
    bool is_large;       /* The donor prefers to send a full backup. */
    struct own_state own_state;
    uint64_t executed_index; /* By the receiver's node. */
    uint64_t silence_ms;
    bool is_closing;
    unsigned n_done;
    struct image_facts facts;

    struct journal *journal; /* The donor's. It has steps while it is held. */
    char steps[128];
    uint64_t held_after;
    bool has_wrong_hashes; /* In the steps. */
    struct store *own;     /* Of the receiver, after transfer_install(). */
    struct applier *applier;
    char installed[128];
    uint64_t caught_up_index;
};

/* That of the running test, for the conditions of peer_run_until(). */
extern struct transfer_fixture *transfer_current;

/* For cmocka: the donor has TRANSFER_ITEMS items, and sender and receiver are open. */
int transfer_setup(void **state);
int transfer_teardown(void **state);

void transfer_open_sender(struct transfer_fixture *f);
void transfer_close_sender(struct transfer_fixture *f);
void transfer_open_receiver(struct transfer_fixture *f);
void transfer_close_receiver(struct transfer_fixture *f);
/* Close the receiver's applier and store, if it has them. */
void transfer_close_own(struct transfer_fixture *f);

/* The donor executes a write of item number @i. */
void transfer_put_item(struct transfer_fixture *f, unsigned i);
/* Append the entry that the donor executed last to its journal. */
void transfer_note_step(struct transfer_fixture *f);

/* The donor's address, under the id @id. */
struct state_donor transfer_donor(const struct transfer_fixture *f, uint64_t id);
/* The receiver asks the donor for a state that has executed @min_index. */
void transfer_want(struct transfer_fixture *f, uint64_t min_index);

/* Has an image arrived? */
bool transfer_is_done(struct peer_fixture *peer);
/* Receive the image, and start with it as a node does. */
void transfer_install(struct transfer_fixture *f);
bool transfer_has_caught_up(struct peer_fixture *peer);
/* Bytes that all senders have sent. */
uint64_t transfer_sent(const struct transfer_fixture *f);
/* Run the loop until @bytes more are sent. */
void transfer_run_until_sent(struct transfer_fixture *f, uint64_t bytes);

/* What is in the directory is the donor's state. */
void transfer_assert_received(struct transfer_fixture *f);

#endif
