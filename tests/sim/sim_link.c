#include "tests/sim/sim_link.h"

#include <stdlib.h>

#include "base/core/memory.h"

#define SEGMENT_BYTES     (16u << 10)
#define BETWEEN_STALLS_MS 20000u /* At most. */

struct unsent {
    struct link link;
    size_t rest_bytes;
    sim_event_cb on_arrival;
    sim_event_cb on_discard;
    void *data;
};

struct segment {
    struct sim *sim;
    struct sim_stream *stream;
    uint64_t epoch;
    sim_event_cb on_arrival; /* NULL unless it completes a message. */
    void *data;
};

void sim_link_init(struct sim_link *link, struct sim *sim, unsigned delay_ms, unsigned mbit_per_s)
{
    CHECK(mbit_per_s > 0);
    *link = (struct sim_link){.sim = sim, .delay_ms = delay_ms, .mbit_per_s = mbit_per_s};
    for (unsigned i = 0; i < SIM_STREAMS; i++) {
        queue_init(&link->streams[i].messages);
    }
}

static uint64_t transmission_us(const struct sim_link *link, uint64_t bytes)
{
    return bytes * 8 / link->mbit_per_s;
}

static void on_segment(void *data)
{
    const struct segment *segment = data;

    if (segment->epoch == segment->stream->epoch) {
        segment->stream->has_new_part = segment->on_arrival == NULL;
    }
    if (segment->on_arrival != NULL) {
        /* A new event stays behind the messages that a paused receiver has put off until now. */
        sim_at(segment->sim, sim_now_ms(segment->sim), NULL, segment->on_arrival, segment->data);
    }
}

static unsigned draw_stall_ms(const struct sim_link *link, struct sim_stream *stream)
{
    uint64_t now_ms = sim_now_ms(link->sim);
    bool is_first = stream->stall_ms == 0;

    if (!link->stalls) {
        stream->stall_ms = 0;
        return 0;
    }
    if (now_ms < stream->stall_ms) {
        return 0;
    }
    stream->stall_ms = now_ms + sim_between(link->sim, SIM_LINK_STALL_MS, BETWEEN_STALLS_MS);
    return is_first ? 0 : SIM_LINK_STALL_MS;
}

static void send_segment(struct sim_link *link, struct sim_stream *stream)
{
    struct unsent *message = CONTAINER_OF(queue_first(&stream->messages), struct unsent, link);
    size_t bytes = message->rest_bytes < SEGMENT_BYTES ? message->rest_bytes : SEGMENT_BYTES;
    struct segment *segment = memory_new(sizeof *segment);
    uint64_t at_ms;

    *segment = (struct segment){.sim = link->sim, .stream = stream, .epoch = stream->epoch};
    stream->unsent_bytes -= bytes;
    message->rest_bytes -= bytes;
    if (message->rest_bytes == 0) {
        segment->on_arrival = message->on_arrival;
        segment->data = message->data;
        queue_remove(&message->link);
        free(message);
    }
    link->busy_us += transmission_us(link, bytes);
    at_ms = link->busy_us / 1000 + link->delay_ms + draw_stall_ms(link, stream);
    if (at_ms > stream->arrival_ms) {
        stream->arrival_ms = at_ms;
    }
    sim_at(link->sim, stream->arrival_ms, NULL, on_segment, segment);
}

static bool has_unsent(const struct sim_link *link)
{
    return link->streams[SIM_STREAM_RAFT].unsent_bytes > 0 ||
           link->streams[SIM_STREAM_FRAMES].unsent_bytes > 0;
}

static void on_room(void *data);

static void fill_queue(struct sim_link *link)
{
    uint64_t now_us = sim_now_ms(link->sim) * 1000;
    /* What leaves during this millisecond needs no room. */
    uint64_t full_us = now_us + 1000 + transmission_us(link, SIM_LINK_QUEUE_BYTES);

    if (link->busy_us < now_us) {
        link->busy_us = now_us;
    }
    while (has_unsent(link) && link->busy_us < full_us) {
        link->turn = (link->turn + 1) % SIM_STREAMS;
        if (link->streams[link->turn].unsent_bytes > 0) {
            send_segment(link, &link->streams[link->turn]);
        }
    }
    if (has_unsent(link) && !link->is_waiting) {
        struct sim_link **event = memory_new(sizeof(struct sim_link *));

        *event = link;
        link->is_waiting = true;
        sim_at(link->sim, sim_now_ms(link->sim) + 1, NULL, on_room, (void *)event);
    }
}

static void on_room(void *data)
{
    struct sim_link *link = *(struct sim_link **)data;

    link->is_waiting = false;
    if (sim_is_closing(link->sim)) {
        sim_link_reset(link, SIM_STREAM_RAFT);
        sim_link_reset(link, SIM_STREAM_FRAMES);
        return;
    }
    fill_queue(link);
}

unsigned sim_link_send(struct sim_link *link, enum sim_stream_kind kind, size_t size_bytes,
                       sim_event_cb on_arrival, sim_event_cb on_discard, void *data)
{
    struct sim_stream *stream = &link->streams[kind];
    struct unsent *message = memory_new(sizeof *message);

    CHECK(size_bytes > 0);
    *message = (struct unsent){
        .rest_bytes = size_bytes, .on_arrival = on_arrival, .on_discard = on_discard, .data = data};
    queue_push(&stream->messages, &message->link);
    stream->unsent_bytes += size_bytes;
    fill_queue(link);
    return (unsigned)(transmission_us(link, stream->unsent_bytes) / 1000);
}

bool sim_link_take_part(struct sim_link *link, enum sim_stream_kind kind)
{
    bool has_new_part = link->streams[kind].has_new_part;

    link->streams[kind].has_new_part = false;
    return has_new_part;
}

void sim_link_reset(struct sim_link *link, enum sim_stream_kind kind)
{
    struct sim_stream *stream = &link->streams[kind];
    struct link *next = queue_first(&stream->messages);

    while (next != NULL) {
        struct unsent *message = CONTAINER_OF(next, struct unsent, link);

        next = queue_next(&stream->messages, next);
        message->on_discard(message->data);
        free(message->data);
        free(message);
    }
    queue_init(&stream->messages);
    stream->unsent_bytes = 0;
    stream->has_new_part = false;
    stream->arrival_ms = 0;
    stream->epoch++;
}
