/* The network of a simulated cluster: raft's messages, which may be lost, late, doubled or out of
 * order, and the control connections, whose frames come in order until the connection breaks.
 *
 * At a distance, both cross the links of sim_link.h: in a stream each, or in one shared stream. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/text/hex.h"
#include "raft/seam/messages.h"
#include "raft/seam/seam_private.h"
#include "storage/schema/feature.h"
#include "tests/sim/cluster_private.h"

#define RECONNECT_MS     50u
#define GIVEN_UP_MS      2000u
#define LOOK_MS          5u
#define MISTAKES_ONCE_IN 4u     /* Connections that broke between living nodes. */
#define BREAKS_ONCE_IN   1000u  /* Frames. */
#define MAX_FLYING       50000u /* Messages of raft that are under way; a storm has no end. */

#define ZONE_MBIT_PER_S    10000u
#define HEADER_BYTES       100u       /* Of a message or frame, with those of TCP and IP. */
#define ENTRY_HEADER_BYTES 16u
#define SHARED_QUEUE_BYTES (8u << 20) /* As in raft/node/node_messages.c. */

/* --- Distance --- */

bool cluster_has_distance(const struct cluster *cluster)
{
    return cluster->options.distance.mbit_per_s > 0;
}

static bool is_same_region(const struct cluster *cluster, unsigned a, unsigned b)
{
    return cluster->options.distance.region_of[a] == cluster->options.distance.region_of[b];
}

unsigned cluster_round_trip_ms(const struct cluster *cluster, unsigned a, unsigned b)
{
    const struct distance *distance = &cluster->options.distance;
    unsigned a_ms = distance->round_trip_ms[distance->region_of[a]];
    unsigned b_ms = distance->round_trip_ms[distance->region_of[b]];

    if (a == b || !cluster_has_distance(cluster)) {
        return 0;
    }
    if (is_same_region(cluster, a, b)) {
        return ZONE_ROUND_TRIP_MS;
    }
    return a_ms > b_ms ? a_ms : b_ms;
}

static struct sim_link *link_of(const struct node *from, const struct node *to)
{
    return &from->cluster->links[from->number][to->number];
}

void cluster_set_stalls(struct cluster *cluster, bool stalls)
{
    for (unsigned a = 0; a < MAX_NODES; a++) {
        for (unsigned b = 0; b < MAX_NODES; b++) {
            cluster->links[a][b].stalls = stalls && !is_same_region(cluster, a, b);
        }
    }
}

void network_init(struct cluster *cluster)
{
    for (unsigned a = 0; a < MAX_NODES; a++) {
        for (unsigned b = 0; b < MAX_NODES; b++) {
            sim_link_init(&cluster->links[a][b], cluster->sim,
                          (cluster_round_trip_ms(cluster, a, b) + (a < b ? 1 : 0)) / 2,
                          is_same_region(cluster, a, b) ? ZONE_MBIT_PER_S
                                                        : cluster->options.distance.mbit_per_s);
        }
    }
    cluster_set_stalls(cluster, true);
}

static void reset_streams(struct cluster *cluster, unsigned a, unsigned b,
                          enum sim_stream_kind kind)
{
    sim_link_reset(&cluster->links[a][b], kind);
    sim_link_reset(&cluster->links[b][a], kind);
}

/* --- libraft's own connections --- */

struct raft_delivery {
    struct node *from;
    struct node *to;
    uint64_t from_id; /* Others may have their places by then. */
    uint64_t to_id;
    struct sim_message *message;
};

/* A node that stands still gets what arrives when it goes on. True if the delivery was put off. */
static bool put_off(struct node *to, sim_event_cb cb, const void *delivery, size_t size)
{
    void *later;

    if (sim_is_closing(to->cluster->sim) || to->owner.paused_ms <= sim_now_ms(to->cluster->sim)) {
        return false;
    }
    later = memory_new(size);
    memcpy(later, delivery, size);
    sim_at(to->cluster->sim, to->owner.paused_ms, NULL, cb, later);
    return true;
}

static bool is_same(const struct raft_delivery *delivery)
{
    return delivery->from->id == delivery->from_id && delivery->to->id == delivery->to_id;
}

static bool passes_messages(const struct node *from, const struct node *to)
{
    return to->is_alive && !from->is_mute && !to->is_mute &&
           !from->cluster->cut[from->number][to->number];
}

static void release_raft_delivery(void *data)
{
    struct raft_delivery *delivery = data;

    delivery->to->cluster->n_flying--;
    sim_message_release(delivery->message);
}

static void on_raft_delivery(void *data)
{
    struct raft_delivery *delivery = data;
    struct cluster *cluster = delivery->to->cluster;

    if (put_off(delivery->to, on_raft_delivery, delivery, sizeof *delivery)) {
        return;
    }
    if (!sim_is_closing(cluster->sim) && is_same(delivery) &&
        passes_messages(delivery->from, delivery->to)) {
        sim_message_note(delivery->message, cluster->sim, delivery->from->number,
                         delivery->to->number);
        sim_message_deliver(delivery->message, delivery->to->io, delivery->from->id);
        node_turn(delivery->to);
    }
    release_raft_delivery(delivery);
}

/* The end of its log is what a node says when it refuses entries: the leader goes on from there. */
static void check_hint(const struct node *from, const struct raft_message *message)
{
    const struct raft_append_entries_result *result = &message->append_entries_result;
    struct seam_view view;

    if (message->type != RAFT_APPEND_ENTRIES_RESULT || result->rejected == 0) {
        return;
    }
    seam_view(from->seam, &view);
    if (result->rejected <= view.last_index && result->last_log_index < result->rejected &&
        result->last_log_index >= view.commit_index &&
        result->last_log_index + SEAM_CONFLICT_ENTRIES >= result->rejected) {
        return; /* A conflict. */
    }
    SIM_EXPECT(from->cluster->sim, result->last_log_index == view.last_index,
               "node %u says that its log ends at %" PRIu64 ", but it ends at %" PRIu64,
               from->number, (uint64_t)result->last_log_index, view.last_index);
}

static struct raft_delivery *new_delivery(struct node *from, struct node *to,
                                          const struct raft_message *message)
{
    struct raft_delivery *delivery = memory_new(sizeof *delivery);

    *delivery = (struct raft_delivery){from, to, from->id, to->id, sim_message_copy(message)};
    from->cluster->n_flying++;
    SIM_EXPECT(from->cluster->sim, from->cluster->n_flying < MAX_FLYING,
               "%u messages are under way", from->cluster->n_flying);
    return delivery;
}

static void deliver_at(struct node *from, struct node *to, uint64_t at_ms,
                       const struct raft_message *message)
{
    sim_at(from->cluster->sim, at_ms, NULL, on_raft_delivery, new_delivery(from, to, message));
}

/* What a cut holds back, or a process that stands still, stays in the sender's memory until the
 * connection is given up. */
static unsigned held_ms(const struct node *from, const struct node *to)
{
    const struct cluster *cluster = from->cluster;
    bool is_cut = cluster->cut[from->number][to->number] || cluster->cut[to->number][from->number];

    return is_cut || !to->is_alive || to->owner.paused_ms > sim_now_ms(cluster->sim)
               ? sim_between(cluster->sim, 200, GIVEN_UP_MS)
               : 0;
}

static unsigned count_entries(const struct raft_message *message)
{
    return message->type == RAFT_APPEND_ENTRIES ? message->append_entries.n_entries : 0;
}

static bool is_lost(struct node *to, const struct raft_message *message)
{
    if (to->loses_entries && count_entries(message) > 0) {
        to->loses_entries = false;
        return true;
    }
    return sim_between(to->cluster->sim, 1, 100) <= to->cluster->loss_percent;
}

static unsigned send_over_link(struct node *from, struct node *to,
                               const struct raft_message *message)
{
    struct sim *sim = from->cluster->sim;
    size_t bytes = HEADER_BYTES;
    unsigned queued_ms;

    if (from->cluster->options.is_disorderly && sim_once_in(sim, 50)) {
        deliver_at(from, to, sim_now_ms(sim) + sim_between(sim, 0, 500), message);
        if (sim_once_in(sim, 2)) { /* Otherwise it arrives twice. */
            return 0;
        }
    }
    for (unsigned i = 0; i < count_entries(message); i++) {
        bytes += ENTRY_HEADER_BYTES + message->append_entries.entries[i].buf.len;
    }
    queued_ms = sim_link_send(link_of(from, to), SIM_STREAM_RAFT, bytes, on_raft_delivery,
                              release_raft_delivery, new_delivery(from, to, message));
    return queued_ms + held_ms(from, to);
}

unsigned network_raft_send(void *data, const struct raft_message *message)
{
    struct node *from = data;
    struct cluster *cluster = from->cluster;
    struct sim *sim = cluster->sim;
    struct node *to = node_of(cluster, message->server_id);
    uint64_t at_ms = sim_now_ms(sim) + sim_between(sim, 0, 4);
    uint64_t *last;

    check_hint(from, message);
    bounds_check_message(from, message);
    if (to == NULL) { /* It is gone. */
        return 0;
    }
    last = &cluster->link_ms[from->number][to->number];
    meter_note_message(cluster, to->number, message);
    if (is_lost(to, message)) {
        return 0;
    }
    if (cluster_has_distance(cluster)) {
        return send_over_link(from, to, message);
    }
    if (!cluster->is_calm && sim_once_in(sim, 300)) {
        at_ms += sim_between(sim, 20, 200);
    }
    if (!cluster->options.is_disorderly) { /* As on a connection. */
        *last = at_ms > *last ? at_ms : *last;
        deliver_at(from, to, *last, message);
        return held_ms(from, to);
    }
    deliver_at(from, to, at_ms, message);
    if (sim_once_in(sim, 50)) {
        deliver_at(from, to, at_ms + sim_between(sim, 0, 500), message);
    }
    return held_ms(from, to);
}

/* --- Control connections --- */

struct frame_delivery {
    struct node *from;
    struct node *to;
    uint64_t epoch;
    struct buffer bytes;
};

static struct connection *connection_of(struct cluster *cluster, unsigned a, unsigned b)
{
    return a < b ? &cluster->connections[a][b] : &cluster->connections[b][a];
}

static void receive_shared(const struct node *from, struct node *to, struct slice bytes)
{
    struct raft_message message;
    char address[HEX_NUMBER_BYTES];

    if (!passes_messages(from, to)) {
        return;
    }
    CHECK(message_decode(bytes, &message) == STATUS_OK);
    hex_number(from->id, address);
    message.server_id = from->id;
    message.server_address = address;
    sim_note_message(to->cluster->sim, &message, from->number, to->number);
    seam_receive(to->seam, &message);
}

static void release_frame_delivery(void *data)
{
    buffer_close(&((struct frame_delivery *)data)->bytes);
}

static void on_frame_delivery(void *data)
{
    struct frame_delivery *delivery = data;
    struct cluster *cluster = delivery->to->cluster;
    struct connection *connection =
        connection_of(cluster, delivery->from->number, delivery->to->number);
    struct frame frame;

    if (put_off(delivery->to, on_frame_delivery, delivery, sizeof *delivery)) {
        return;
    }
    if (!sim_is_closing(cluster->sim) && connection->is_up &&
        connection->epoch == delivery->epoch) {
        sim_note(cluster->sim, "frame", delivery->from->number, delivery->to->number);
        CHECK(frame_decode(buffer_slice(&delivery->bytes), &frame, NULL) == STATUS_OK);
        if (frame.type == FRAME_MESSAGE) {
            receive_shared(delivery->from, delivery->to, frame.message);
        } else {
            agreement_frame(delivery->to->agreement, delivery->from->id, &frame,
                            sim_now_ms(cluster->sim));
        }
        node_turn(delivery->to);
    }
    release_frame_delivery(delivery);
}

struct breaking {
    struct cluster *cluster;
    unsigned a;
    unsigned b;
    uint64_t epoch;
};

static void on_breaking(void *data)
{
    const struct breaking *breaking = data;

    if (!sim_is_closing(breaking->cluster->sim) &&
        connection_of(breaking->cluster, breaking->a, breaking->b)->epoch == breaking->epoch) {
        cluster_break_connection(breaking->cluster, breaking->a, breaking->b);
    }
}

/* A connection breaks where something is to be sent; that it did is told in a later turn. */
static void break_soon(struct node *from, const struct node *to)
{
    struct breaking *breaking = memory_new(sizeof *breaking);

    *breaking = (struct breaking){from->cluster, from->number, to->number,
                                  connection_of(from->cluster, from->number, to->number)->epoch};
    sim_at(from->cluster->sim, sim_now_ms(from->cluster->sim) + 1, NULL, on_breaking, breaking);
}

static size_t unsent_frame_bytes(const struct node *from, const struct node *to)
{
    return link_of(from, to)->streams[SIM_STREAM_FRAMES].unsent_bytes;
}

bool network_frame_send(void *data, uint64_t peer, const struct frame *frame)
{
    struct node *from = data;
    struct cluster *cluster = from->cluster;
    struct sim *sim = cluster->sim;
    struct node *to = node_of(cluster, peer);
    struct connection *connection;
    struct frame_delivery *delivery;
    uint64_t at_ms = sim_now_ms(sim) + sim_between(sim, 0, 4);

    if (to == NULL) {
        return false;
    }
    connection = connection_of(cluster, from->number, to->number);
    if (!connection->is_up) {
        return false;
    }
    if ((cluster->options.breaks && sim_once_in(sim, BREAKS_ONCE_IN)) ||
        unsent_frame_bytes(from, to) > LIMIT_PEER_QUEUE_BYTES) {
        break_soon(from, to);
        return false;
    }
    if (at_ms < connection->arrival_ms) {
        at_ms = connection->arrival_ms;
    }
    connection->arrival_ms = at_ms;
    delivery = memory_new_zeroed(1, sizeof *delivery);
    delivery->from = from;
    delivery->to = to;
    delivery->epoch = connection->epoch;
    frame_encode(frame, &delivery->bytes);
    if (cluster_has_distance(cluster)) {
        sim_link_send(link_of(from, to), SIM_STREAM_FRAMES, HEADER_BYTES + delivery->bytes.size,
                      on_frame_delivery, release_frame_delivery, delivery);
    } else {
        sim_at(sim, at_ms, NULL, on_frame_delivery, delivery);
    }
    return true;
}

/* Follows node_send_message(): a long message is split, and its end may be dropped. */
enum seam_route network_shared_send(void *data, const struct raft_message *message)
{
    struct node *from = data;
    struct node *to = node_of(from->cluster, message->server_id);
    unsigned entry = 0;
    bool is_done = false;

    check_hint(from, message);
    if (to == NULL) {
        return SEAM_ROUTE_LOST;
    }
    while (!is_done) {
        struct frame frame = {.type = FRAME_MESSAGE};
        struct buffer bytes = BUFFER_EMPTY;
        bool is_taken;

        if (count_entries(message) > 0 && unsent_frame_bytes(from, to) > SHARED_QUEUE_BYTES) {
            return SEAM_ROUTE_LOST;
        }
        is_done = message_encode(message, &entry, &bytes);
        frame.message = buffer_slice(&bytes);
        is_taken = is_lost(to, message) || network_frame_send(from, to->id, &frame);
        buffer_close(&bytes);
        if (!is_taken) {
            return SEAM_ROUTE_LOST;
        }
    }
    meter_note_message(from->cluster, to->number, message);
    return SEAM_ROUTE_TAKEN;
}

void network_report_parts(struct node *node)
{
    struct cluster *cluster = node->cluster;
    bool is_shared = cluster->options.distance.shares_connection;
    uint64_t now_ms = sim_now_ms(cluster->sim);

    for (unsigned i = 0; i < cluster_size(cluster); i++) {
        const struct node *from = &cluster->nodes[i];
        struct sim_link *link = link_of(from, node);

        if (sim_link_take_part(link, is_shared ? SIM_STREAM_FRAMES : SIM_STREAM_RAFT) &&
            passes_messages(from, node)) {
            agreement_peer_sending(node->agreement, from->id, AGREEMENT_RAFT_CONNECTION, now_ms);
        }
        if (!is_shared && sim_link_take_part(link, SIM_STREAM_FRAMES)) {
            agreement_peer_sending(node->agreement, from->id, AGREEMENT_FRAME_CONNECTION, now_ms);
        }
    }
}

/* --- Closing and connecting --- */

struct absence {
    struct node *from; /* Who is told. */
    struct node *of;
    uint64_t of_id;
    bool is_mistake; /* It lives, and was not reached. */
};

static void on_absence(void *data)
{
    struct absence *absence = data;
    struct cluster *cluster = absence->from->cluster;

    if (sim_is_closing(cluster->sim) || !absence->from->is_alive ||
        absence->of->id != absence->of_id || (absence->of->is_alive && !absence->is_mistake) ||
        put_off(absence->from, on_absence, absence, sizeof *absence)) {
        return;
    }
    agreement_peer_absent(absence->from->agreement, absence->of_id, sim_now_ms(cluster->sim));
    node_turn(absence->from);
}

/* A connection has ended: the other node may have died, which is seen when the next one is tried.
 */
static void look_for(struct node *from, struct node *of)
{
    struct cluster *cluster = from->cluster;
    /* The end of the connection travels one way, and the refused attempt both ways. */
    uint64_t at_ms =
        sim_now_ms(cluster->sim) + 3 * cluster_round_trip_ms(cluster, from->number, of->number) / 2;
    struct absence *absence;
    bool is_mistake =
        of->is_alive && cluster->options.breaks && sim_once_in(cluster->sim, MISTAKES_ONCE_IN);

    if (!from->is_alive || (of->is_alive && !is_mistake) ||
        cluster->cut[from->number][of->number] || cluster->cut[of->number][from->number]) {
        return;
    }
    absence = memory_new(sizeof *absence);
    *absence = (struct absence){.from = from, .of = of, .of_id = of->id, .is_mistake = is_mistake};
    sim_at(cluster->sim, at_ms + sim_between(cluster->sim, 0, LOOK_MS), NULL, on_absence, absence);
}

void cluster_break_connection(struct cluster *cluster, unsigned a, unsigned b)
{
    struct connection *connection = connection_of(cluster, a, b);
    uint64_t now_ms = sim_now_ms(cluster->sim);

    if (!connection->is_up) {
        return;
    }
    reset_streams(cluster, a, b, SIM_STREAM_FRAMES);
    connection->usable_ms = 0;
    connection->is_up = false;
    connection->epoch++;
    if (cluster->nodes[a].is_alive) {
        agreement_peer_down(cluster->nodes[a].agreement, cluster->nodes[b].id, now_ms);
    }
    if (cluster->nodes[b].is_alive) {
        agreement_peer_down(cluster->nodes[b].agreement, cluster->nodes[a].id, now_ms);
    }
    look_for(&cluster->nodes[a], &cluster->nodes[b]);
    look_for(&cluster->nodes[b], &cluster->nodes[a]);
}

void network_disconnect(struct node *node)
{
    for (unsigned i = 0; i < MAX_NODES; i++) {
        if (i != node->number) {
            reset_streams(node->cluster, node->number, i, SIM_STREAM_RAFT);
            cluster_break_connection(node->cluster, node->number, i);
        }
    }
}

void cluster_break_all_connections(struct cluster *cluster)
{
    cluster->is_unconnected = true;
    for (unsigned a = 0; a < MAX_NODES; a++) {
        for (unsigned b = a + 1; b < MAX_NODES; b++) {
            cluster_break_connection(cluster, a, b);
        }
    }
}

static void reconnect(struct cluster *cluster, unsigned a, unsigned b)
{
    struct connection *connection = connection_of(cluster, a, b);
    uint64_t now_ms = sim_now_ms(cluster->sim);

    if (cluster->is_unconnected || connection->is_up || !cluster->nodes[a].is_alive ||
        !cluster->nodes[b].is_alive || cluster->cut[a][b] || cluster->cut[b][a]) {
        connection->usable_ms = 0;
        return;
    }
    if (connection->usable_ms == 0) { /* TCP, TLS and the greeting take a round trip each. */
        unsigned n_trips = cluster->options.distance.shares_connection ? 3 : 2;

        connection->usable_ms = now_ms + n_trips * cluster_round_trip_ms(cluster, a, b);
    }
    if (now_ms < connection->usable_ms) {
        return;
    }
    connection->is_up = true;
    connection->epoch++;
    agreement_peer_up(cluster->nodes[a].agreement, cluster->nodes[b].id, now_ms);
    agreement_peer_up(cluster->nodes[b].agreement, cluster->nodes[a].id, now_ms);
    node_turn(&cluster->nodes[a]);
    node_turn(&cluster->nodes[b]);
}

static void on_reconnect(void *data)
{
    struct cluster *cluster = *(struct cluster **)data;
    struct cluster **next;

    if (sim_is_closing(cluster->sim)) {
        return;
    }
    for (unsigned a = 0; a < MAX_NODES; a++) {
        for (unsigned b = a + 1; b < MAX_NODES; b++) {
            reconnect(cluster, a, b);
        }
    }
    next = memory_new(sizeof(struct cluster *));
    *next = cluster;
    sim_at(cluster->sim, sim_now_ms(cluster->sim) + RECONNECT_MS, NULL, on_reconnect, next);
}

void network_start(struct cluster *cluster)
{
    struct cluster **event = memory_new(sizeof(struct cluster *));

    *event = cluster;
    sim_at(cluster->sim, sim_now_ms(cluster->sim) + 1, NULL, on_reconnect, event);
}

void network_drop_cut(struct cluster *cluster)
{
    for (unsigned a = 0; a < MAX_NODES; a++) {
        for (unsigned b = a + 1; b < MAX_NODES; b++) {
            if (cluster->cut[a][b] || cluster->cut[b][a]) {
                cluster_break_connection(cluster, a, b);
            }
        }
    }
}
