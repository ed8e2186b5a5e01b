/* Drafts on three nodes whose frames are delivered by hand: leaders change, connections break,
 * nodes end and come back empty, while clients write and repeat what was not answered. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/core/memory.h"
#include "raft/protocols/drafts.h"

#define NODES   3u
#define WRITERS 4u
#define SEEDS   300u
#define STEPS   400u

struct packet {
    struct link link;
    unsigned from;
    unsigned to;
    struct buffer bytes;
};

struct peer_node {
    struct world *world;
    unsigned number;
    struct draft_table *table;
    struct drafts drafts;
    uint64_t connections[NODES]; /* To each: grows when it is made anew. */
};

/* Writes one text, part by part: part k of text t is the number 1000 t + k. */
struct writer {
    struct draft_addition addition;
    bool is_waiting;
    unsigned text;
    uint32_t acknowledged; /* Parts of it. */
    unsigned n_added;
};

struct world {
    unsigned random;
    uint64_t now_ms;
    uint64_t term;
    uint64_t round_trip_ms;
    unsigned leader;
    bool is_disturbed; /* Since it settled: copies may be missing. */
    struct queue packets;
    struct peer_node nodes[NODES];
    struct writer writers[WRITERS];
};

static unsigned draw(struct world *world, unsigned below)
{
    return (unsigned)rand_r(&world->random) % below;
}

static uint64_t id_of(unsigned number)
{
    return number + 1;
}

static bool send_frame(void *data, uint64_t peer, const struct frame *frame)
{
    struct peer_node *node = data;
    struct packet *packet = memory_new_zeroed(1, sizeof *packet);

    packet->from = node->number;
    packet->to = (unsigned)peer - 1;
    frame_encode(frame, &packet->bytes);
    queue_push(&node->world->packets, &packet->link);
    return true;
}

/* --- Writers --- */

static void prepare(struct writer *writer, unsigned number, uint32_t from, uint32_t n)
{
    struct draft_addition *addition = &writer->addition;
    struct buffer *bytes = &addition->bytes;

    buffer_clear(bytes);
    for (uint32_t i = 0; i < n; i++) {
        buffer_append_format(bytes, "%u\n", 1000 * writer->text + from + i);
    }
    addition->key = (struct draft_key){.namespace_id = 1,
                                       .object_id = 2,
                                       .session_id = slice_of_string("session"),
                                       .id = slice_of_string(&"abcd"[number])};
    addition->from = from;
    addition->parts = buffer_slice(bytes);
    addition->was_repeated = false;
}

static void submit(struct world *world, unsigned number, unsigned node)
{
    struct writer *writer = &world->writers[number];

    if (draw(world, 20) == 0) {
        writer->text++;
        writer->acknowledged = 0;
    }
    prepare(writer, number, writer->acknowledged, 1 + draw(world, 3));
    writer->is_waiting = true;
    writer->addition.base.submitted_ms = world->now_ms;
    drafts_add(&world->nodes[node].drafts, &writer->addition);
}

static void answer(void *data, struct node_request *request)
{
    struct draft_addition *addition = CONTAINER_OF(request, struct draft_addition, base);
    struct writer *writer = CONTAINER_OF(addition, struct writer, addition);

    (void)data;
    writer->is_waiting = false;
    if (request->status == STATUS_OK || request->status == STATUS_MISMATCH) {
        writer->acknowledged = addition->n_parts;
    }
    writer->n_added += request->status == STATUS_OK;
}

/* --- Nodes --- */

static void begin_node(struct world *world, unsigned number)
{
    struct peer_node *node = &world->nodes[number];
    struct drafts_options options = {.data = node, .send = send_frame, .answer = answer};

    node->world = world;
    node->number = number;
    node->table = draft_table_open(LIMIT_DRAFTS_BYTES);
    options.table = node->table;
    drafts_init(&node->drafts, &options, (uint64_t)draw(world, 1000000) << 20);
}

static void end_node(struct world *world, unsigned number)
{
    struct peer_node *node = &world->nodes[number];

    drafts_close(&node->drafts);
    draft_table_close(node->table);
}

static void flush(struct world *world, unsigned number)
{
    struct peer_node *node = &world->nodes[number];
    struct drafts_view view = {.is_leader = number == world->leader,
                               .leader_id = id_of(world->leader),
                               .term = world->term,
                               .round_trip_ms = world->round_trip_ms,
                               .connection =
                                   number == world->leader ? 0 : node->connections[world->leader]};

    for (unsigned i = 0; i < NODES; i++) {
        if (i != number) {
            view.others[view.n_others++] = id_of(i);
        }
    }
    drafts_flush(&node->drafts, &view, world->now_ms);
}

static void deliver(struct world *world, struct packet *packet)
{
    struct frame frame;

    queue_remove(&packet->link);
    assert_int_equal(frame_decode(buffer_slice(&packet->bytes), &frame, NULL), STATUS_OK);
    drafts_frame(&world->nodes[packet->to].drafts, id_of(packet->from), &frame, world->now_ms);
    buffer_close(&packet->bytes);
    free(packet);
}

static struct packet *packet_of(struct link *link)
{
    return link == NULL ? NULL : CONTAINER_OF(link, struct packet, link);
}

/* The oldest one on some connection. */
static void deliver_one(struct world *world)
{
    unsigned from = draw(world, NODES);
    unsigned to = draw(world, NODES);
    struct packet *packet = packet_of(queue_first(&world->packets));

    while (packet != NULL && (packet->from != from || packet->to != to)) {
        packet = packet_of(queue_next(&world->packets, &packet->link));
    }
    if (packet != NULL) {
        deliver(world, packet);
    }
}

/* Until nothing is on the way, and nobody waits to send something. */
static void settle(struct world *world)
{
    unsigned n_quiet = 0;

    while (n_quiet < 3) {
        struct packet *packet;

        while ((packet = packet_of(queue_first(&world->packets))) != NULL) {
            deliver(world, packet);
        }
        world->now_ms += 10;
        for (unsigned i = 0; i < NODES; i++) {
            flush(world, i);
        }
        n_quiet = queue_is_empty(&world->packets) ? n_quiet + 1 : 0;
    }
    world->is_disturbed = false;
}

/* What is on the way is lost. */
static void cut(struct world *world, unsigned a, unsigned b)
{
    struct packet *packet = packet_of(queue_first(&world->packets));

    while (packet != NULL) {
        struct packet *next = packet_of(queue_next(&world->packets, &packet->link));

        if ((packet->from == a && packet->to == b) || (packet->from == b && packet->to == a)) {
            queue_remove(&packet->link);
            buffer_close(&packet->bytes);
            free(packet);
        }
        packet = next;
    }
    world->nodes[a].connections[b]++;
    world->nodes[b].connections[a]++;
    drafts_peer_lost(&world->nodes[a].drafts, id_of(b));
    drafts_peer_lost(&world->nodes[b].drafts, id_of(a));
}

static void elect(struct world *world, unsigned leader)
{
    world->leader = leader;
    world->term++;
    flush(world, leader);
}

/* What it has sent arrives: its system is alive. */
static void restart(struct world *world, unsigned number)
{
    struct packet *packet = packet_of(queue_first(&world->packets));

    while (packet != NULL) {
        struct packet *next = packet_of(queue_next(&world->packets, &packet->link));

        if (packet->from == number) {
            deliver(world, packet);
        }
        packet = next;
    }
    end_node(world, number);
    begin_node(world, number);
    for (unsigned i = 0; i < NODES; i++) {
        if (i != number) {
            cut(world, i, number);
        }
    }
    if (number == world->leader) {
        elect(world, (number + 1) % NODES);
    }
}

/* Every node has all that was acknowledged, part by part. */
static void check_texts(struct world *world)
{
    for (unsigned i = 0; i < WRITERS * NODES; i++) {
        struct writer wanted = {.text = world->writers[i / NODES].text};
        uint32_t n_parts = world->writers[i / NODES].acknowledged;
        struct draft draft;

        prepare(&wanted, i / NODES, 0, n_parts);
        (void)draft_table_find(world->nodes[i % NODES].table, &wanted.addition.key, &draft);
        assert_true(draft.n_parts >= n_parts);
        assert_int_equal(draft_count(draft.parts), draft.n_parts);
        assert_true(n_parts == 0 || slice_starts_with(draft.parts, wanted.addition.parts));
        buffer_close(&wanted.addition.bytes);
    }
}

static struct world *begin_world(unsigned seed)
{
    struct world *world = memory_new_zeroed(1, sizeof *world);

    world->random = seed;
    world->now_ms = 1000;
    world->term = 1;
    queue_init(&world->packets);
    for (unsigned i = 0; i < NODES; i++) {
        begin_node(world, i);
    }
    return world;
}

static void end_world(struct world *world)
{
    for (unsigned i = 0; i < NODES; i++) {
        end_node(world, i);
    }
    for (unsigned i = 0; i < NODES; i++) {
        cut(world, i, (i + 1) % NODES);
    }
    for (unsigned i = 0; i < WRITERS; i++) {
        buffer_close(&world->writers[i].addition.bytes);
    }
    free(world);
}

static void disturb(struct world *world)
{
    unsigned a = draw(world, NODES);

    switch (draw(world, 3)) {
    case 0:
        cut(world, a, (a + 1) % NODES);
        world->is_disturbed = true;
        break;
    case 1:
        elect(world, a);
        world->is_disturbed = true;
        break;
    default:
        if (world->is_disturbed) {
            settle(world);
        }
        restart(world, a);
        settle(world);
        check_texts(world);
        break;
    }
}

static void what_was_acknowledged_is_on_all_nodes(void **state)
{
    (void)state;
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        struct world *world = begin_world(seed);

        for (unsigned step = 0; step < STEPS; step++) {
            unsigned writer = draw(world, WRITERS);

            if (!world->writers[writer].is_waiting) {
                submit(world, writer, draw(world, NODES));
            }
            for (unsigned i = 0; i < 2 * NODES; i++) {
                deliver_one(world);
            }
            flush(world, draw(world, NODES));
            world->now_ms += draw(world, 3);
            if (draw(world, 40) == 0) {
                disturb(world);
            }
        }
        settle(world);
        check_texts(world);
        assert_true(world->writers[0].n_added > STEPS / 50);
        end_world(world);
    }
}

static void add_part(struct world *world, uint32_t from)
{
    struct writer *writer = &world->writers[0];

    prepare(writer, 0, from, 1);
    writer->addition.base.submitted_ms = world->now_ms;
    drafts_add(&world->nodes[world->leader].drafts, &writer->addition);
    flush(world, world->leader);
    assert_int_equal(writer->acknowledged, from + 1);
}

static void deliver_between(struct world *world, unsigned from, unsigned to)
{
    struct packet *packet = packet_of(queue_first(&world->packets));

    while (packet != NULL) {
        struct packet *next = packet_of(queue_next(&world->packets, &packet->link));

        if (packet->from == from && packet->to == to) {
            deliver(world, packet);
        }
        packet = next;
    }
}

static unsigned count_on_the_way(const struct world *world, enum frame_type type)
{
    struct packet *packet = packet_of(queue_first(&world->packets));
    struct frame frame;
    unsigned n = 0;

    for (; packet != NULL; packet = packet_of(queue_next(&world->packets, &packet->link))) {
        assert_int_equal(frame_decode(buffer_slice(&packet->bytes), &frame, NULL), STATUS_OK);
        n += frame.type == type;
    }
    return n;
}

/* Each copy may be large, and the leader may be far away. */
static void a_text_is_fetched_once_however_fast_it_grows(void **state)
{
    struct world *world = begin_world(1);
    struct draft draft;

    (void)state;
    settle(world);
    world->now_ms += 1000; /* The leader does not wait for what others have any more. */
    add_part(world, 0);
    cut(world, 0, 1);
    for (uint32_t i = 1; i < 10; i++) {
        add_part(world, i);
        deliver_between(world, 0, 1);
        flush(world, 1);
    }
    assert_int_equal(count_on_the_way(world, FRAME_DRAFT_PULL), 1);
    deliver_between(world, 1, 0);
    deliver_between(world, 0, 1);
    flush(world, 1);
    assert_int_equal(count_on_the_way(world, FRAME_DRAFT_PULL), 0);
    (void)draft_table_find(world->nodes[1].table, &world->writers[0].addition.key, &draft);
    assert_int_equal(draft.n_parts, 10);
    end_world(world);
}

static void add_news(void *data, const struct draft *draft)
{
    const struct frame frame = {
        .type = FRAME_DRAFT_KNOWN,
        .draft = {.key = draft->key, .version = draft->version, .n_parts = draft->n_parts},
    };

    frame_encode(&frame, data);
}

/* A connection that holds more than LIMIT_PEER_QUEUE_BYTES is broken, and the next one would begin
 * with the same news. */
static void news_of_many_small_texts_leave_room_on_a_connection(void **state)
{
    struct draft_table *table = draft_table_open(LIMIT_DRAFTS_BYTES);
    struct buffer news = BUFFER_EMPTY;
    char id[LIMIT_ID_BYTES + 1];
    char session_id[LIMIT_ID_BYTES];
    struct draft_key key = {.namespace_id = 1, .object_id = 2};

    (void)state;
    memset(session_id, 's', sizeof session_id);
    key.session_id = slice_of(session_id, sizeof session_id);
    for (unsigned i = 0; i < 200000; i++) {
        (void)snprintf(id, sizeof id, "%0*u", (int)LIMIT_ID_BYTES, i);
        key.id = slice_of(id, LIMIT_ID_BYTES);
        draft_table_write(table, &key, &(struct draft_writer){0}, 1, 0, slice_of_string("1\n"),
                          1000);
    }
    draft_table_walk(table, add_news, &news);
    assert_in_range(news.size, 1, LIMIT_PEER_QUEUE_BYTES / 2);
    buffer_close(&news);
    draft_table_close(table);
}

/* A connection with a longer queue is closed, and all would be sent again on the next one. */
static void large_additions_do_not_overfill_the_connection_to_the_leader(void **state)
{
    enum { N = LIMIT_PEER_QUEUE_BYTES / LIMIT_DRAFT_BYTES + 1 };
    struct writer *writers = memory_new_zeroed(N, sizeof *writers);
    struct world *world = begin_world(1);
    uint8_t *part = memory_new(LIMIT_DRAFT_BYTES);

    (void)state;
    settle(world);
    memset(part, '1', LIMIT_DRAFT_BYTES);
    part[LIMIT_DRAFT_BYTES - 1] = '\n';
    for (unsigned i = 0; i < N; i++) {
        prepare(&writers[i], 0, 0, 0);
        writers[i].addition.parts = slice_of(part, LIMIT_DRAFT_BYTES);
        drafts_add(&world->nodes[1].drafts, &writers[i].addition);
    }

    flush(world, 1);
    assert_in_range(count_on_the_way(world, FRAME_DRAFT_ADD), 1, N / 2);
    settle(world);

    for (unsigned i = 0; i < N; i++) {
        assert_int_equal(writers[i].n_added, 1);
    }
    end_world(world);
    free(writers);
    free(part);
}

static void the_writer_of_a_draft_reaches_all_nodes_and_those_that_return(void **state)
{
    const struct draft_writer given = {slice_of_string("task"), 5, 6};
    struct world *world = begin_world(1);
    struct draft_addition *addition = &world->writers[0].addition;

    (void)state;
    settle(world);
    addition->writer = given;
    submit(world, 0, 1);
    settle(world);
    restart(world, 2);
    settle(world);

    for (unsigned i = 0; i < NODES; i++) {
        struct draft draft;

        assert_true(draft_table_find(world->nodes[i].table, &addition->key, &draft));
        assert_true(slice_equals(draft.writer.task_id, given.task_id));
        assert_int_equal(draft.writer.epoch, given.epoch);
        assert_int_equal(draft.writer.revision, given.revision);
    }
    end_world(world);
}

static void a_new_leader_waits_two_round_trips_longer_for_far_voters(void **state)
{
    struct world *world = begin_world(1);

    (void)state;
    world->round_trip_ms = 150;
    elect(world, 1);
    submit(world, 0, 1);

    world->now_ms += 499;
    flush(world, 1);
    assert_true(world->writers[0].is_waiting);
    world->now_ms += 5;
    flush(world, 1);

    assert_int_equal(world->writers[0].n_added, 1);
    end_world(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_leader_waits_two_round_trips_longer_for_far_voters),
        cmocka_unit_test(a_text_is_fetched_once_however_fast_it_grows),
        cmocka_unit_test(news_of_many_small_texts_leave_room_on_a_connection),
        cmocka_unit_test(what_was_acknowledged_is_on_all_nodes),
        cmocka_unit_test(large_additions_do_not_overfill_the_connection_to_the_leader),
        cmocka_unit_test(the_writer_of_a_draft_reaches_all_nodes_and_those_that_return),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
