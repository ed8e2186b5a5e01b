/* One direction of the network path between two nodes, and the TCP streams that share it.
 *
 *   stream 0: messages in the sender's memory --+
 *                                               +--> finite queue --> bandwidth --> delay
 *   stream 1: messages in the sender's memory --+
 *
 * Streams take turns to put segments into the queue. So a message waits for all earlier ones of its
 * own stream, but for at most one full queue of the other. A stream never reorders messages. */
#ifndef HOLDFAST_TESTS_SIM_SIM_LINK_H
#define HOLDFAST_TESTS_SIM_SIM_LINK_H

#include "base/core/queue.h"
#include "tests/sim/sim.h"

#define SIM_LINK_QUEUE_BYTES (128u << 10)
#define SIM_LINK_STALL_MS    200u /* TCP's shortest retransmission timeout. */

enum sim_stream_kind { SIM_STREAM_RAFT, SIM_STREAM_FRAMES, SIM_STREAMS };

struct sim_stream {
    size_t unsent_bytes; /* In the sender's memory. */
    /* Private. */
    struct queue messages;
    uint64_t epoch;
    uint64_t arrival_ms; /* Of the last segment. */
    uint64_t stall_ms;   /* When it stalls next; 0: not chosen yet. */
    bool has_new_part;
};

struct sim_link {
    bool stalls; /* Each stream stalls every 10 s on average. */
    struct sim_stream streams[SIM_STREAMS];
    /* Private. */
    struct sim *sim;
    unsigned delay_ms;
    unsigned mbit_per_s;
    uint64_t busy_us; /* When the queue will be empty. */
    unsigned turn;
    bool is_waiting; /* For room in the queue. */
};

/* @link must stay in place until sim_drain(), which also discards what was not sent. */
void sim_link_init(struct sim_link *link, struct sim *sim, unsigned delay_ms, unsigned mbit_per_s);

/* Takes @data, as sim_at() does. Calls either @on_arrival after the last byte has arrived, or
 * @on_discard. Returns an estimate of the milliseconds until the message has left the sender. */
unsigned sim_link_send(struct sim_link *link, enum sim_stream_kind kind, size_t size_bytes,
                       sim_event_cb on_arrival, sim_event_cb on_discard, void *data);

/* Have bytes of a message that is still incomplete arrived since the last call? */
bool sim_link_take_part(struct sim_link *link, enum sim_stream_kind kind);

/* The connection closes: discard the messages that have not left the sender completely. */
void sim_link_reset(struct sim_link *link, enum sim_stream_kind kind);

#endif
