/* State transfer, the sending side: gives images of this node's state to members that are behind
 * the leader's log (state_receiver.h).
 *
 * The receiver asks for an image that is not older than some index, is offered one, and pulls its
 * pieces one by one, in any order and as often as it likes. So nothing is sent faster than it is
 * taken, a transfer goes on where it was after a lost connection, and the sender keeps nothing
 * about it. What all receivers together get is limited to a rate, of the state's own bytes: a
 * piece costs what it holds when it is unpacked, as that is what the receiver has to write.
 *
 * A receiver may ask for a full backup from this node's archive instead, whose pieces it pulls in
 * order. With an image, it asks for the steps after it, which come from the journal or the archive.
 * The rate does not limit these: the receiver has to be faster than the clients write.
 *
 * One loop's thread, which may wait for the disk. */
#ifndef HOLDFAST_RAFT_STATE_SENDER_H
#define HOLDFAST_RAFT_STATE_SENDER_H

#include <uv.h>

#include "base/core/error.h"
#include "base/os/mailbox.h"
#include "raft/net/channel.h"
#include "storage/archive/feed/feed.h"
#include "storage/snapshot/image_spool.h"
#include "storage/machine/journal.h"

struct state_sender;

struct state_sender_options {
    uv_loop_t *loop;
    struct mailbox *home; /* On that loop. */
    struct image_spools *spools;
    struct journal *journal;
    const struct peer_keys *keys; /* As in struct peers_options. */
    const char *cluster_id;
    uint64_t node_id;
    uint64_t bytes_per_second; /* Of state, to all receivers; 0: LIMIT_TRANSFER_RATE. */
    /* Has this node executed @index? An image from before is not offered. */
    bool (*has_executed)(void *data, uint64_t index);
    /* An index that this node has executed, and after which the members hold their journals. No
     * older image is offered. */
    uint64_t (*held_after)(void *data);
    bool (*is_urgent)(void *data); /* The rate is not to be kept for now. May be NULL. */
    struct feeds *(*feeds)(void *data); /* Returns NULL if this node has no archive. */
    bool (*is_small)(void *data);       /* The state is so small that a snapshot is preferred. */
    void *data;
};

struct state_sender *state_sender_open(const struct state_sender_options *options);

/* Member @peer made a connection for that, which is the sender's now. */
void state_sender_accept(struct state_sender *sender, uint64_t peer, struct tls_socket *socket);

/* Bytes of pieces and steps that were sent, and receivers that are connected. */
uint64_t state_sender_bytes(const struct state_sender *sender);
unsigned state_sender_receivers(const struct state_sender *sender);
/* Why the last snapshot that a receiver asked for could not be written. */
const struct state_failure *state_sender_failure(const struct state_sender *sender);

/* End all transfers. @closed runs from the loop when nothing is left. */
void state_sender_close(struct state_sender *sender, void (*closed)(void *data), void *data);

#endif
