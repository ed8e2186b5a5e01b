/* State transfer, the receiving side: a member that is behind the leader's log gets the whole state
 * from another member (state_sender.h), and puts it together in a directory of its own.
 *
 * It asks one member after the other, takes pieces as fast as they come, and has each checked and
 * written before it asks for more. What was durable is not asked for again: not after a lost
 * connection, not after a restart, and from another member too if it has the same image.
 *
 * The node then restarts with that state. If the leader's log no longer reaches it, the receiver of
 * the next process pulls the missing steps from a journal (step_receiver.h), and asks for another
 * image only if no member has them. The image is a snapshot or a full backup (image_choice.h).
 *
 * One loop's thread, which may wait for the disk. */
#ifndef HOLDFAST_RAFT_STATE_RECEIVER_H
#define HOLDFAST_RAFT_STATE_RECEIVER_H

#include "raft/recovery/donor_link.h"
#include "storage/machine/applier.h"
#include "storage/snapshot/image.h"

struct state_receiver;

/* What this node had when it started. */
struct own_state {
    uint64_t index; /* The last of its state or its log, whichever is later. */
    uint64_t bytes;
    bool is_received; /* It came from a transfer that has not caught up. */
};

struct state_receiver_options {
    uv_loop_t *loop;
    const char *directory;           /* Where it is put together; made if it is missing. */
    const struct frame_hello *hello; /* Who this node is; borrowed for the receiver's life. */
    const struct peer_keys *keys;    /* As in struct peers_options. */
    /* Of this node's state, if that may catch up; else NULL. Borrowed. */
    struct applier *applier;
    struct own_state own;
    uint64_t silence_ms; /* Without progress on an image, after which a donor has failed. 0: 30 s. */
    void *data;
    /* What this node has executed by now. May be NULL. */
    uint64_t (*executed_index)(void *data);
    /* One of the two, once; nothing is received any more. The directory is a store with @facts,
     * durably; or this node's own state has executed @index, durably. */
    void (*on_done)(void *data, const struct image_facts *facts);
    void (*on_caught_up)(void *data, uint64_t index);
};

struct state_receiver *state_receiver_open(const struct state_receiver_options *options);

/* A state that has executed @wanted_index is wanted, from one of these members, the best first. Called
 * again when that changes; a transfer that runs goes on if it is new enough, or if the donor's
 * journal continues it. */
void state_receiver_want(struct state_receiver *receiver, uint64_t wanted_index,
                         const struct state_donor *donors, unsigned n_donors);

/* All but the rate. */
void state_receiver_progress(const struct state_receiver *receiver,
                             struct state_progress *progress);

/* Why the last attempt to get a snapshot, or to store an image, failed. */
const struct state_failure *state_receiver_failure(const struct state_receiver *receiver);

/* What was received stays. @closed runs from the loop when nothing is left. */
void state_receiver_close(struct state_receiver *receiver, void (*closed)(void *data), void *data);

#endif
