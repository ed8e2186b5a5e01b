/* The connection of a node that needs the state to a member that can send it, its donor.
 *
 * The link connects to one donor after the other, until its owner stops it. It is used by the
 * thread of one loop. */
#ifndef HOLDFAST_RAFT_DONOR_LINK_H
#define HOLDFAST_RAFT_DONOR_LINK_H

#include <uv.h>

#include "base/core/limits.h"
#include "raft/model/frame.h"

struct donor_link;
struct peer_keys;

struct state_donor {
    uint64_t id;
    char address[LIMIT_ADDRESS_BYTES + 1];
};

struct donor_link_options {
    uv_loop_t *loop;
    const struct frame_hello *hello; /* Who this node is; borrowed for the link's life. */
    const struct peer_keys *keys;    /* As in struct peers_options. */
    void *data;
    /* The callee sends its request, and calls donor_link_await(). */
    void (*on_connected)(void *data, const struct frame_hello *welcome);
    void (*on_frame)(void *data, const struct frame *frame);
    /* The donor cannot be reached or is silent, which was logged. The callee calls
     * donor_link_retry() or donor_link_stop(). */
    void (*on_failed)(void *data);
};

struct donor_link *donor_link_open(const struct donor_link_options *options);

/* The members to try, the best first. A connection that exists stays. */
void donor_link_set_donors(struct donor_link *link, const struct state_donor *donors,
                           unsigned n_donors);
unsigned donor_link_count(const struct donor_link *link);

/* The id of the donor that is being used; 0: none. */
uint64_t donor_link_donor(const struct donor_link *link);

/* While connected: queue a frame. */
void donor_link_send(struct donor_link *link, const struct frame *frame);
/* Send what is queued. From now on, the donor has failed if it sends nothing for @silence_ms. */
void donor_link_await(struct donor_link *link, uint64_t silence_ms);
/* The same for an answer that may take up to @limit_ms: the silence counts only while the donor is
 * not among those of donor_link_set_donors(). */
void donor_link_await_work(struct donor_link *link, uint64_t silence_ms, uint64_t limit_ms);

/* Close the connection, and connect to the next donor after @delay_ms. */
void donor_link_retry(struct donor_link *link, uint64_t delay_ms);
/* Close the connection, and make no other. */
void donor_link_stop(struct donor_link *link);

/* @closed runs from the loop, after the link was released. */
void donor_link_close(struct donor_link *link, void (*closed)(void *data), void *data);

#endif
