/* A "line" is one direction of the emulated link between two sites: its delay, bandwidth and loss.
 *
 * The caller keeps the data in transit in queues of struct line_piece. Data in one queue is never
 * reordered, whatever the jitter. Not thread-safe. */
#ifndef HOLDFAST_TOOLS_WAN_LINE_H
#define HOLDFAST_TOOLS_WAN_LINE_H

#include <stdint.h>

#include "base/core/queue.h"
#include "base/core/slice.h"

#define LINE_SITES       16u /* Site 0 is unused. */
#define LINE_PIECE_BYTES 65536u

struct line {
    double delay_ms;
    double jitter_ms;  /* A random time up to this is added to the delay. */
    double mbit_per_s; /* 0 means unlimited. */
    double loss_percent;
    uint64_t carried_bytes;
    uint64_t lost_packets;
    /* Private. */
    uint64_t busy_until_ns;
};

/* A packet, or a part of a stream. */
struct line_piece {
    struct link link;
    uint64_t due_ns;
    size_t size;
    uint8_t data[];
};

/* The earliest time at which the line accepts more data. Like a router, the line buffers as much
 * data as it can transmit in 50 ms. */
uint64_t line_room_ns(const struct line *line);

/* Append a copy of @data to @pieces, stamped with its arrival time at the other end of @line. */
void line_send(struct line *line, struct queue *pieces, struct slice data, uint64_t now_ns);

/* True if @time_ns has been reached. Otherwise, lowers *@wake_ns to at most @time_ns. */
bool line_is_due(uint64_t time_ns, uint64_t now_ns, uint64_t *wake_ns);

/* The first of @pieces if it is due, otherwise NULL. Updates *@wake_ns like line_is_due(). */
const struct line_piece *line_arrived(const struct queue *pieces, uint64_t now_ns,
                                      uint64_t *wake_ns);

void line_remove_first(struct queue *pieces);

#endif
