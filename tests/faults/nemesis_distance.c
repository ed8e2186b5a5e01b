/* Delay, limited bandwidth and loss between the nodes. Each begins suddenly, so the nodes must
 * adapt timeouts that they derived on a fast network. */
#include <stdlib.h>
#include <string.h>

#include "base/core/memory.h"
#include "tests/faults/nemesis.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"

#define LARGE_BYTES (2u << 20)

/* @counter is a command of bench-wan. */
static uint64_t count(struct chaos *chaos, const char *counter)
{
    return wan_command(&chaos->network.wan, "%s 0 0", counter);
}

static void set_lines(struct chaos *chaos, unsigned round_trip_ms, unsigned mbit_per_s,
                      unsigned loss_percent)
{
    wan_command(&chaos->network.wan, "line 0 0 %u %u %u %u", round_trip_ms / 2, round_trip_ms / 20,
                mbit_per_s, loss_percent);
}

static bool delay(struct chaos *chaos)
{
    set_lines(chaos, 10 + chaos_draw(chaos, 191), 0, 0);
    chaos->effect = count(chaos, "bytes");
    return true;
}

static bool delay_and_kill_leader(struct chaos *chaos)
{
    if (!delay(chaos) || !writers_wait_progress(&chaos->writers) || !chaos_choose_leader(chaos)) {
        return false;
    }
    chaos_kill(chaos, chaos->victim);
    return true;
}

static bool delay_and_part_leader(struct chaos *chaos)
{
    return delay(chaos) && writers_wait_progress(&chaos->writers) && chaos_choose_leader(chaos) &&
           chaos_part_victim(chaos);
}

static bool delay_and_lose(struct chaos *chaos)
{
    set_lines(chaos, 30 + chaos_draw(chaos, 121), 100, 1 + chaos_draw(chaos, 3));
    chaos->effect = count(chaos, "lost");
    return true;
}

/* Each value occupies a line for several election timeouts. */
static bool congest(struct chaos *chaos)
{
    char *value = memory_new_zeroed(LARGE_BYTES + 1, 1);
    struct answer answer = {0};

    memset(value, 'x', LARGE_BYTES);
    value[0] = value[LARGE_BYTES - 1] = '"';
    set_lines(chaos, 30, 20 + chaos_draw(chaos, 21), 0);
    chaos->effect = count(chaos, "bytes");
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        struct http_client client = cluster_client(&chaos->cluster.nodes[i]);
        char target[64];

        (void)snprintf(target, sizeof target, "/v1/namespaces/default/items/large-%u",
                       chaos_draw(chaos, UINT32_MAX)); /* Fits. */
        expect(&answer, &client, 201, "PUT", target, NULL, value);
        http_client_close(&client);
    }
    answer_close(&answer);
    free(value);
    return true;
}

static bool restore_after(struct chaos *chaos, const char *counter)
{
    struct patience patience = patience_start();

    while (count(chaos, counter) == chaos->effect && patience_pause(&patience, 0)) {
    }
    chaos->effect = count(chaos, counter) - chaos->effect;
    set_lines(chaos, 0, 0, 0);
    return network_heal(&chaos->network);
}

static bool end_delay(struct chaos *chaos)
{
    return restore_after(chaos, "bytes");
}

static bool end_loss(struct chaos *chaos)
{
    return restore_after(chaos, "lost");
}

#define DISTANCE .hold_ms = 5000, .needs = NEEDS_NETWORK | NEEDS_WAN, .keeps_majority = true
#define DELAY    DISTANCE, .effect = "bytes delayed", .end = end_delay

const struct nemesis distance_nemeses[] = {
    {.name = "delay", .does = "a round trip takes 10 to 200 ms", .begin = delay, DELAY},
    {.name = "delay-kill",
     .does = "a round trip takes 10 to 200 ms, and the leader is killed",
     .begin = delay_and_kill_leader,
     DELAY},
    {.name = "delay-part",
     .does = "a round trip takes 10 to 200 ms, and the leader is cut off",
     .begin = delay_and_part_leader,
     DELAY},
    {.name = "delay-loss",
     .does = "a round trip takes 30 to 150 ms, and 1 to 3 % of all packets are lost",
     .effect = "packets lost",
     .begin = delay_and_lose,
     .end = end_loss,
     DISTANCE},
    {.name = "bandwidth",
     .does = "each node takes a write of 2 MiB, at 20 to 40 Mbit/s and 30 ms",
     .begin = congest,
     DELAY},
    {.name = NULL},
};
