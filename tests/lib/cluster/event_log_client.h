/* A client of an event stream, as a page in a browser is one: it keeps the events of a session by
 * the frames that come, and knows where to go on when it returns.
 *
 * A frame that is wrong fails the test: an event that comes twice or out of order, or parts of a
 * draft behind a gap or behind its event. */
#ifndef HOLDFAST_TESTS_LIB_EVENT_LOG_CLIENT_H
#define HOLDFAST_TESTS_LIB_EVENT_LOG_CLIENT_H

#include "base/core/buffer.h"

struct event_log_client {
    uint64_t *seqs; /* Of the events that it has, in order. */
    size_t n;
    uint64_t last_id;    /* Of the last whole frame that had one: its Last-Event-ID. */
    unsigned n_rewinds;  /* Frames of that kind. */
    struct buffer task;  /* The data of the last task frame, with a NUL; empty: none came. */
    struct buffer draft; /* The parts of the newest draft, a line each; empty: it is over. */
    uint32_t n_parts;
    char draft_id[64];
    struct buffer frames; /* What came of the frame that is not whole. */
    size_t capacity;
};

void event_log_client_take(struct event_log_client *client, struct slice bytes);

/* The connection is gone, and with it a part of a frame. */
void event_log_client_return(struct event_log_client *client);

void event_log_client_close(struct event_log_client *client);

#endif
