#include "tests/sim/distance.h"

#include <inttypes.h>

#include "base/core/budget.h"
#include "raft/seam/seam_private.h"
#include "storage/schema/feature.h"
#include "tests/sim/cluster_private.h"
#include "tests/sim/load.h"

/* Allowed beyond the round trips: for disks, a heartbeat, and a burst that fills the link. */
#define SLACK_MS 50u
/* The smallest value of --checkpoint-size. */
#define MIN_CHECKPOINT_BYTES (1u << 20)

enum layout { LAYOUT_SPREAD, LAYOUT_THREE_AT_HOME, LAYOUT_RANDOM, LAYOUTS };

static unsigned draw_region(struct sim *sim, enum layout layout, unsigned node)
{
    switch (layout) {
    case LAYOUT_SPREAD:
        return node % MAX_REGIONS;
    case LAYOUT_THREE_AT_HOME:
        return node < 3 ? 0 : sim_between(sim, 1, MAX_REGIONS - 1);
    default:
        return sim_between(sim, 0, MAX_REGIONS - 1);
    }
}

void distance_draw(struct sim *sim, struct cluster_options *options)
{
    static const unsigned bandwidths[] = {40, 100, 1000};
    struct distance *distance = &options->distance;
    enum layout layout = (enum layout)sim_between(sim, 0, LAYOUTS - 1);

    if (layout == LAYOUT_THREE_AT_HOME && options->n_nodes == 3) {
        layout = LAYOUT_SPREAD;
    }
    distance->mbit_per_s = bandwidths[sim_between(sim, 0, 2)];
    distance->shares_connection = sim_once_in(sim, 2);
    distance->round_trip_ms[1] = sim_between(sim, 10, 200);
    distance->round_trip_ms[2] = sim_between(sim, 10, 200);
    for (unsigned i = 0; i < options->n_nodes; i++) {
        distance->region_of[i] = draw_region(sim, layout, i);
        sim_trace(sim, "node %u is in region %u", i, distance->region_of[i]);
    }
    if (!options->has_churn) { /* Standbys need rows in the member table. */
        options->has_churn = true;
        options->has_no_operators = true;
        options->n_standbys = layout == LAYOUT_THREE_AT_HOME ? options->n_nodes - 3 : 0;
    }
    if (!options->has_state && sim_once_in(sim, 3)) {
        options->memory_bytes = BUDGET_LEAST_BYTES;
    }
    sim_trace(sim, "regions 1 and 2 are %u and %u ms away; %u Mbit/s, %s connections, %s limits",
              distance->round_trip_ms[1], distance->round_trip_ms[2], distance->mbit_per_s,
              distance->shares_connection ? "shared" : "separate",
              options->memory_bytes > 0 ? "real" : "small");
}

/* A tiny checkpoint size is a fault too: the log then covers less time than a far node needs to
 * reconnect after a state transfer, so it needs the next transfer at once. */
void distance_heal(struct cluster *cluster)
{
    cluster_calm(cluster);
    /* The smallest window is a sixteenth of the product's: too little for a far node's backlog. */
    if (cluster->limits.window_bytes < SIM_APPLY_BYTES) {
        cluster->limits.window_bytes = SIM_APPLY_BYTES;
        for (unsigned i = 0; i < MAX_NODES; i++) {
            if (cluster_is_alive(cluster, i)) {
                cluster->nodes[i].seam->options.window_bytes = SIM_APPLY_BYTES;
            }
        }
    }
    if (cluster->options.snapshot_threshold_bytes >= MIN_CHECKPOINT_BYTES) {
        return;
    }
    cluster->options.snapshot_threshold_bytes = MIN_CHECKPOINT_BYTES;
    for (unsigned i = 0; i < MAX_NODES; i++) {
        if (cluster_is_alive(cluster, i)) {
            cluster->nodes[i].seam->options.snapshot_threshold_bytes = MIN_CHECKPOINT_BYTES;
        }
    }
}

/* The round trip in which the leader reaches a majority of the voters. */
static unsigned majority_ms(const struct cluster *cluster, unsigned leader)
{
    unsigned shortest_ms = UINT16_MAX;

    for (unsigned i = 0; i < MAX_NODES; i++) {
        unsigned ms = cluster_round_trip_ms(cluster, leader, i);
        unsigned n_voters = 0;
        unsigned n_reached = 0;

        for (unsigned j = 0; j < MAX_NODES; j++) {
            if (cluster_is_voter(cluster, j)) {
                n_voters++;
                n_reached +=
                    cluster_is_alive(cluster, j) && cluster_round_trip_ms(cluster, leader, j) <= ms;
            }
        }
        if (n_reached > n_voters / 2 && ms < shortest_ms) {
            shortest_ms = ms;
        }
    }
    return shortest_ms;
}

/* Is it a running voter or standby? Temporary members are leaving by now. */
static bool is_replica(const struct cluster *cluster, unsigned node)
{
    return cluster_is_alive(cluster, node) && !temporary_is_slot(cluster, node) &&
           churn_gets_entries(cluster, &cluster->nodes[node]);
}

static bool is_ready(const struct cluster *cluster, unsigned node)
{
    struct node_status status = {.causes = 0};

    cluster_status(cluster, node, &status);
    return status.causes == 0;
}

static void check_replica(struct cluster *cluster, unsigned leader, unsigned node)
{
    const struct node_meter *meter = &meter_read(cluster)->nodes[node];
    unsigned leader_ms = cluster_round_trip_ms(cluster, leader, node);
    unsigned path_ms = leader_ms + majority_ms(cluster, leader);
    struct sim *sim = cluster->sim;

    SIM_EXPECT(sim, meter_copies(meter) <= 1.1, "node %u is sent %.2f copies of each entry", node,
               meter_copies(meter));
    SIM_EXPECT(sim, meter->lag_ms <= 2 * leader_ms + SLACK_MS,
               "node %u lags by %" PRIu64 " ms, %u ms from the leader", node, meter->lag_ms,
               leader_ms);
    SIM_EXPECT(sim, meter->reads.n_failed == 0, "%" PRIu64 " reads fail on the ready node %u",
               meter->reads.n_failed, node);
    SIM_EXPECT(sim, meter_mean_ms(&meter->reads) <= 1.2 * path_ms + SLACK_MS,
               "reads take %.0f ms on node %u, whose round trips add up to %u ms",
               meter_mean_ms(&meter->reads), node, path_ms);
    SIM_EXPECT(sim, meter_mean_ms(&meter->writes) <= 1.2 * path_ms + SLACK_MS,
               "writes take %.0f ms on node %u, whose round trips add up to %u ms",
               meter_mean_ms(&meter->writes), node, path_ms);
}

/* Nodes that restarted with a received state get as long to catch up as the others had. */
static void await_restarted(struct cluster *cluster, uint64_t ms)
{
    for (unsigned i = 0; i < MAX_NODES; i++) {
        uint64_t age_ms = sim_now_ms(cluster->sim) - cluster->nodes[i].booted_ms;

        if (age_ms < ms) {
            cluster_run(cluster, ms - age_ms);
        }
    }
}

void distance_check_calm(struct cluster *cluster, uint64_t ms)
{
    static const struct load load = {.writes_per_s = 100, .value_bytes = 200};
    bool was_replica[MAX_NODES];
    int leader;

    await_restarted(cluster, ms);
    if (cluster->state_level < FEATURE_LEVEL) {
        cluster_run(cluster, 2000); /* Readiness waits 5 s for a level that a dead node prevents. */
    }
    leader = cluster_leader(cluster);
    SIM_EXPECT(cluster->sim, leader >= 0, "%s", "a calm cluster has no leader");
    if (leader < 0) {
        return;
    }
    for (unsigned i = 0; i < MAX_NODES; i++) {
        was_replica[i] = is_replica(cluster, i);
        SIM_EXPECT(cluster->sim, !was_replica[i] || is_ready(cluster, i),
                   "node %u of a calm cluster is not ready", i);
    }
    sim_trace(cluster->sim, "%s", "the calm period begins");
    meter_start(cluster);
    load_set(cluster, (unsigned)leader, &load);
    cluster_run(cluster, ms);
    load_set(cluster, (unsigned)leader, NULL);
    SIM_EXPECT(cluster->sim, meter_read(cluster)->n_terms == 0 && cluster_leader(cluster) == leader,
               "%s", "a calm cluster has an election");
    for (unsigned i = 0; i < MAX_NODES; i++) {
        if (was_replica[i] && is_replica(cluster, i)) {
            check_replica(cluster, (unsigned)leader, i);
        }
    }
}
