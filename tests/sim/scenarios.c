#include "tests/sim/scenarios.h"

#include <string.h>

#include "base/core/budget.h"
#include "raft/seam/seam_private.h"
#include "storage/schema/feature.h"
#include "tests/sim/cluster_private.h"
#include "tests/sim/load.h"

#define SETTLE_MS   2000u
#define PATIENCE_MS 20000u
#define SILENCE_MS  2000u /* Then TCP closes a connection whose data is not acknowledged. */
#define ROUNDS      10u
#define MEGABYTE    1000000u

/* A running scenario. Node 0 leads when its script begins. */
struct stage {
    struct sim *sim;
    struct cluster *cluster;
    unsigned round_trip_ms;
    FILE *figures;
};

struct scenario {
    const char *name;
    void (*script)(const struct stage *stage);
    const char *regions; /* A digit for each node. */
    unsigned round_trip_ms;
    unsigned mbit_per_s;
    unsigned n_standbys;
    uint64_t checkpoint_bytes; /* 0: the default. */
};

static const struct load light_load = {.writes_per_s = 200, .value_bytes = 1000};
/* 70% of 100 Mbit/s. */
static const struct load heavy_load = {.writes_per_s = 350, .value_bytes = 25000};

/* --- Steps --- */

static void report(const struct stage *s, const char *what, double value)
{
    if (s->figures != NULL && !sim_has_failed(s->sim)) {
        (void)fprintf(s->figures, "%12.2f %s\n", value, what);
    }
}

static void expect_at_most(const struct stage *s, const char *what, double value, double target)
{
    report(s, what, value);
    SIM_EXPECT(s->sim, value <= target, "%s: %.2f, over the target of %.2f", what, value, target);
}

static void expect_at_least(const struct stage *s, const char *what, double value, double target)
{
    report(s, what, value);
    SIM_EXPECT(s->sim, value >= target, "%s: %.2f, under the target of %.2f", what, value, target);
}

static double in_round_trips(const struct stage *s, uint64_t ms)
{
    return (double)ms / s->round_trip_ms;
}

static const struct meter *measure(const struct stage *s, uint64_t ms)
{
    meter_start(s->cluster);
    cluster_run(s->cluster, ms);
    return meter_read(s->cluster);
}

/* Run for a millisecond. False if the simulation has failed, or the wait has become too long. */
static bool keep_waiting(const struct stage *s, uint64_t since_ms, const char *what)
{
    cluster_run(s->cluster, 1);
    SIM_EXPECT(s->sim, sim_now_ms(s->sim) < since_ms + PATIENCE_MS, "timed out waiting for %s",
               what);
    return !sim_has_failed(s->sim);
}

static unsigned await_leader(const struct stage *s)
{
    uint64_t since_ms = sim_now_ms(s->sim);

    while (cluster_leader(s->cluster) < 0) {
        if (!keep_waiting(s, since_ms, "a leader")) {
            return 0;
        }
    }
    return (unsigned)cluster_leader(s->cluster);
}

/* Returns the time until an entry of a later term is executed. */
static uint64_t await_next_term(const struct stage *s)
{
    uint64_t since_ms = sim_now_ms(s->sim);
    uint64_t term = s->cluster->last_term;

    while (s->cluster->last_term == term && keep_waiting(s, since_ms, "a commit in a new term")) {
    }
    return sim_now_ms(s->sim) - since_ms;
}

static void move_leader(const struct stage *s, unsigned node)
{
    if (await_leader(s) != node && cluster_hand_over(s->cluster, node)) {
        await_next_term(s);
    }
    SIM_EXPECT(s->sim, cluster_leader(s->cluster) == (int)node, "node %u does not take over", node);
}

static void start_load(const struct stage *s, unsigned node, const struct load *load)
{
    load_set(s->cluster, node, load);
    cluster_run(s->cluster, 4 * s->round_trip_ms);
}

static void load_all(const struct stage *s, const struct load *load)
{
    for (unsigned i = 0; i < cluster_size(s->cluster); i++) {
        load_set(s->cluster, i, load);
    }
    cluster_run(s->cluster, 4 * s->round_trip_ms);
}

/* --- Replication --- */

static void entry_is_sent_once(const struct stage *s)
{
    const struct node_meter *far;

    start_load(s, 0, &light_load);
    meter_start(s->cluster);
    load_write(s->cluster, 0, MEGABYTE);
    cluster_run(s->cluster, 2000);
    far = &meter_read(s->cluster)->nodes[2];
    expect_at_most(s, "copies of each entry", meter_copies(far), 1.1);

    /* Entries stay unacknowledged for a round trip, and for up to a heartbeat more. */
    cluster_lose_entries(s->cluster, 2);
    far = &measure(s, 2000)->nodes[2];
    SIM_EXPECT(s->sim, far->repeated_bytes > 0, "%s", "no message was lost");
    expect_at_most(s, "windows repeated after a loss",
                   (meter_copies(far) - 1) * 2000 / (s->round_trip_ms + SIM_HEARTBEAT_MS), 1);
}

static void far_member_keeps_up(const struct stage *s)
{
    const struct meter *meter;

    start_load(s, 0, &heavy_load);
    meter = measure(s, 1500);
    expect_at_least(s, "writes per second", (double)meter->nodes[0].writes.n / 1.5,
                    0.99 * heavy_load.writes_per_s);
    expect_at_most(s, "lag in round trips", in_round_trips(s, meter->nodes[2].lag_ms), 2);

    cluster_crash(s->cluster, 1);
    meter = measure(s, 1000);
    expect_at_most(s, "pause without the near follower, in round trips",
                   in_round_trips(s, meter->pause_ms), 3);
    expect_at_most(s, "new terms", (double)meter->n_terms, 0);
}

static void write_takes_one_round_trip(const struct stage *s)
{
    start_load(s, 0, &(struct load){.n_writers = 64, .value_bytes = 200});
    expect_at_most(s, "write by 64 clients, in round trips",
                   meter_mean_ms(&measure(s, 2000)->nodes[0].writes) / s->round_trip_ms, 1.2);

    start_load(s, 0, &light_load);
    expect_at_most(s, "write at a steady rate, in round trips",
                   meter_mean_ms(&measure(s, 2000)->nodes[0].writes) / s->round_trip_ms, 1.2);
}

static void writes_fill_the_link(const struct stage *s)
{
    const struct load load = {.n_writers = 64, .value_bytes = 50000};
    const struct meter *meter;

    start_load(s, 0, &load);
    meter = measure(s, 1500);
    expect_at_least(s, "Mbit/s of values",
                    (double)(meter->nodes[0].writes.n * load.value_bytes) * 8 / 1.5e6, 70);
    expect_at_most(s, "new terms", (double)meter->n_terms, 0);
}

/* --- Keeping the leader --- */

static void large_write_keeps_leader(const struct stage *s)
{
    const struct meter *meter;

    meter_start(s->cluster);
    for (unsigned i = 0; i < 3; i++) {
        load_write(s->cluster, i, LARGE_VALUE_BYTES);
        cluster_run(s->cluster, SETTLE_MS);
    }
    /* The leader's majority now depends on the follower that sends the value. */
    cluster_crash(s->cluster, 2);
    load_write(s->cluster, 1, LARGE_VALUE_BYTES);
    cluster_run(s->cluster, SETTLE_MS);
    meter = meter_read(s->cluster);
    expect_at_most(s, "new terms", (double)meter->n_terms, 0);
    expect_at_least(s, "acknowledged writes", (double)s->cluster->counts.acknowledged, 4);
}

static void stalls_keep_leader(const struct stage *s)
{
    const struct meter *meter;

    cluster_set_stalls(s->cluster, true);
    start_load(s, 0, &light_load);
    meter = measure(s, 30000);
    expect_at_most(s, "new terms", (double)meter->n_terms, 0);
    expect_at_most(s, "copies of each entry", meter_copies(&meter->nodes[2]), 1.1);
    expect_at_most(s, "lag in ms", (double)meter->nodes[2].lag_ms,
                   SIM_LINK_STALL_MS + 2 * s->round_trip_ms);
}

/* --- Far standbys --- */

static void far_standby_reads(const struct stage *s)
{
    const struct latencies *reads;

    load_set(s->cluster, 0, &light_load);
    start_load(s, 3, &(struct load){.reads_per_s = 20});
    reads = &measure(s, 2000)->nodes[3].reads;
    expect_at_most(s, "read at 20 per second, in round trips",
                   meter_mean_ms(reads) / s->round_trip_ms, 1.1);

    start_load(s, 3, &(struct load){.reads_per_s = 1000});
    reads = &measure(s, 2000)->nodes[3].reads;
    expect_at_most(s, "read at 1000 per second, in round trips",
                   meter_mean_ms(reads) / s->round_trip_ms, 1.1);
    expect_at_most(s, "failed reads", (double)s->cluster->counts.failed_reads, 0);
}

static void far_standby_does_not_delay_failover(const struct stage *s)
{
    uint64_t killed_ms = 0;
    uint64_t silent_ms = 0;

    for (unsigned i = 0; i < ROUNDS; i++) {
        unsigned leader = await_leader(s);

        cluster_crash(s->cluster, leader);
        killed_ms += await_next_term(s);
        cluster_restart(s->cluster, leader);
        cluster_run(s->cluster, SETTLE_MS);

        cluster_isolate(s->cluster, await_leader(s));
        silent_ms += await_next_term(s);
        cluster_heal(s->cluster);
        cluster_run(s->cluster, SETTLE_MS);
    }
    expect_at_most(s, "failover from a killed leader, in ms", (double)killed_ms / ROUNDS, 50);
    expect_at_most(s, "failover from a silent leader, in ms", (double)silent_ms / ROUNDS,
                   3 * SIM_ELECTION_MS);
}

/* The leader dies before the standby has heard of its promotion. The other two voters are no
 * majority of four, so the election needs the standby (docs/internals/libraft.md, rule 10). */
static void unaware_voter_votes(const struct stage *s)
{
    const struct member_change promotion = {
        .kind = MEMBER_CHANGE_ROLE, .name = "s3", .wanted = MEMBER_VOTER};
    uint64_t since_ms = sim_now_ms(s->sim);

    cluster_ask_change(s->cluster, 0, &promotion);
    while (!cluster_is_voter(s->cluster, 3) && keep_waiting(s, since_ms, "the promotion")) {
    }
    cluster_isolate(s->cluster, 3);
    cluster_run(s->cluster, SIM_HEARTBEAT_MS);
    cluster_heal(s->cluster);
    cluster_isolate(s->cluster, 0); /* Otherwise its connection would still deliver the news. */
    cluster_crash(s->cluster, 0);
    report(s, "ms until the next commit", (double)await_next_term(s));
}

/* --- Changing the leader --- */

static void succession_at_distance(const struct stage *s)
{
    unsigned n_on_target = 0;
    uint64_t total_ms = 0;

    load_all(s, &(struct load){.writes_per_s = 50, .value_bytes = 200});
    for (unsigned i = 0; i < ROUNDS; i++) {
        unsigned leader = await_leader(s);
        const struct meter *meter;

        cluster_crash(s->cluster, leader);
        meter = measure(s, SETTLE_MS);
        n_on_target += meter->n_terms == 1 && in_round_trips(s, meter->pause_ms) <= 7;
        total_ms += meter->pause_ms;
        cluster_restart(s->cluster, leader);
        cluster_run(s->cluster, SETTLE_MS + sim_between(s->sim, 0, 100));
    }
    report(s, "mean pause in round trips", in_round_trips(s, total_ms) / ROUNDS);
    expect_at_least(s, "of 10 successions take one term and 7 round trips", n_on_target, 8);
}

static void handover_succeeds_at_once(const struct stage *s)
{
    unsigned n_succeeded = 0;

    for (unsigned i = 0; i < 3; i++) {
        cluster_slow_disk(s->cluster, i, 10); /* The successor is nearly always writing. */
    }
    load_all(s, &light_load);
    for (unsigned i = 0; i < ROUNDS; i++) {
        unsigned successor = (await_leader(s) + 1) % 3;
        bool has_begun = cluster_hand_over(s->cluster, successor);

        n_succeeded += measure(s, 1000)->n_terms == 1 && has_begun &&
                       cluster_leader(s->cluster) == (int)successor;
    }
    expect_at_least(s, "of 10 handovers succeed at the first attempt", n_succeeded, ROUNDS);
}

/* Node 0 misses the election of its successor, and believes for a while that it still leads. Its
 * reads must not be confirmed by voters of the next term (docs/internals/libraft.md, rule 16). */
static void deposed_leader_reads(const struct stage *s)
{
    const uint64_t term = cluster_term(s->cluster, 0);
    uint64_t since_ms;

    load_set(s->cluster, 1, &light_load);
    start_load(s, 0, &(struct load){.reads_per_s = 1000});
    since_ms = sim_now_ms(s->sim);
    SIM_EXPECT(s->sim, cluster_hand_over(s->cluster, 1), "%s", "the handover does not begin");
    while (cluster_term(s->cluster, 1) == term && keep_waiting(s, since_ms, "the election")) {
    }
    cluster_mute(s->cluster, 0, true);
    report(s, "ms until the next commit", (double)await_next_term(s));
    cluster_run(s->cluster, SETTLE_MS);
    cluster_mute(s->cluster, 0, false);
}

/* After two changes, the leader's search begins beyond all entries that node 0 could not commit. */
static void conflict_is_repaired_quickly(const struct stage *s)
{
    struct seam_view view;
    uint64_t since_ms;
    uint64_t n_cuts;

    load_all(s, &light_load);
    cluster_mute(s->cluster, 0, true);
    await_next_term(s);
    load_set(s->cluster, 0, NULL);
    cluster_run(s->cluster, SETTLE_MS);
    move_leader(s, await_leader(s) == 1 ? 2 : 1);
    seam_view(s->cluster->nodes[0].seam, &view);
    expect_at_least(s, "uncommitted entries", (double)(view.last_index - view.commit_index), 24);

    meter_start(s->cluster);
    since_ms = sim_now_ms(s->sim);
    n_cuts = s->cluster->counts.cuts;
    cluster_mute(s->cluster, 0, false);
    while (s->cluster->counts.cuts == n_cuts && keep_waiting(s, since_ms, "the repair")) {
    }
    expect_at_most(s, "repair in round trips", in_round_trips(s, sim_now_ms(s->sim) - since_ms), 4);
    cluster_run(s->cluster, SETTLE_MS);
    expect_at_most(s, "new terms", (double)meter_read(s->cluster)->n_terms, 0);
}

/* Only node 1, which has more memory, keeps up with a burst, so nothing commits. Then it has to
 * lead. The others must have room for all of its uncommitted entries, and for the one that commits
 * them. */
static void minimal_memory_does_not_stall(const struct stage *s)
{
    s->cluster->nodes[1].seam->options.apply_bytes = LIMIT_APPLY_BYTES;
    for (unsigned i = 0; i < 5; i++) {
        cluster_slow_disk(s->cluster, i, i < 2 ? 0 : 900);
        load_write(s->cluster, i, LARGE_VALUE_BYTES);
        load_write(s->cluster, i, LARGE_VALUE_BYTES);
    }
    cluster_run(s->cluster, 850);
    cluster_crash(s->cluster, 0);
    cluster_crash(s->cluster, 4);
    cluster_slow_disk(s->cluster, 2, 0);
    cluster_slow_disk(s->cluster, 3, 0);
    report(s, "ms until the next commit", (double)await_next_term(s));
    cluster_run(s->cluster, 2 * SETTLE_MS);

    load_write(s->cluster, 1, MEGABYTE);
    expect_at_least(s, "later writes", (double)measure(s, SETTLE_MS)->nodes[1].writes.n, 1);
}

static void killed_region_is_replaced(const struct stage *s)
{
    load_all(s, &light_load);
    cluster_crash(s->cluster, 0);
    cluster_crash(s->cluster, 1);
    expect_at_most(s, "pause in ms", (double)measure(s, 4000)->pause_ms, 2000);
}

static void silent_region_is_replaced(const struct stage *s)
{
    load_all(s, &light_load);
    cluster_pause(s->cluster, 0, PATIENCE_MS);
    cluster_pause(s->cluster, 1, PATIENCE_MS);
    meter_start(s->cluster);
    cluster_run(s->cluster, SILENCE_MS);
    for (unsigned i = 0; i < 2; i++) {
        cluster_isolate(s->cluster, i);
        cluster_crash(s->cluster, i);
    }
    cluster_run(s->cluster, SETTLE_MS);
    expect_at_most(s, "pause in ms", (double)meter_read(s->cluster)->pause_ms, 2000);
}

/* A member that was away receives a backlog that is larger than the shared connection's limit. */
static void far_member_catches_up(const struct stage *s)
{
    const unsigned n_values = 4;
    uint64_t since_ms;

    cluster_crash(s->cluster, 2);
    for (unsigned i = 0; i < n_values; i++) {
        cluster_run(s->cluster, SETTLE_MS);
        load_write(s->cluster, 0, LARGE_VALUE_BYTES);
    }
    cluster_run(s->cluster, SETTLE_MS);
    cluster_restart(s->cluster, 2);
    meter_start(s->cluster);
    since_ms = sim_now_ms(s->sim);
    while (cluster_applied(s->cluster, 2) < cluster_highest(s->cluster) &&
           keep_waiting(s, since_ms, "the member to catch up")) {
    }
    expect_at_most(s, "ms to receive 16 MB", (double)(sim_now_ms(s->sim) - since_ms), 2500);
    expect_at_most(s, "new terms", (double)meter_read(s->cluster)->n_terms, 0);
}

/* --- Running --- */

#define SCRIPT(function) .name = #function, .script = (function)

static const struct scenario scenarios[] = {
    {SCRIPT(large_write_keeps_leader), "012", 30, .mbit_per_s = 40},
    {SCRIPT(conflict_is_repaired_quickly), "012", 150, .mbit_per_s = 100},
    {SCRIPT(handover_succeeds_at_once), "012", 80, .mbit_per_s = 100},
    {SCRIPT(minimal_memory_does_not_stall), "00112", 80, 1000, .checkpoint_bytes = 1u << 20},
    {SCRIPT(write_takes_one_round_trip), "012", 80, .mbit_per_s = 100},
    {SCRIPT(entry_is_sent_once), "001", 80, .mbit_per_s = 100},
    {SCRIPT(far_member_keeps_up), "001", 80, .mbit_per_s = 100},
    {SCRIPT(far_standby_reads), "0001", 200, 100, .n_standbys = 1},
    {SCRIPT(far_standby_does_not_delay_failover), "0001", 200, 100, .n_standbys = 1},
    {SCRIPT(succession_at_distance), "012", 150, .mbit_per_s = 100},
    {SCRIPT(writes_fill_the_link), "012", 80, .mbit_per_s = 100},
    {SCRIPT(stalls_keep_leader), "012", 80, .mbit_per_s = 100},
    {SCRIPT(far_member_catches_up), "001", 80, .mbit_per_s = 100},
    {SCRIPT(killed_region_is_replaced), "00112", 80, .mbit_per_s = 100},
    {SCRIPT(silent_region_is_replaced), "00112", 80, .mbit_per_s = 100},
    {SCRIPT(unaware_voter_votes), "0001", 80, 100, .n_standbys = 1},
    {SCRIPT(deposed_leader_reads), "100", 80, .mbit_per_s = 100},
};

_Static_assert(sizeof scenarios / sizeof *scenarios == SCENARIOS, "the header counts them");

const char *scenario_name(unsigned number)
{
    CHECK(number < SCENARIOS);
    return scenarios[number].name;
}

static struct cluster *open_cluster(struct sim *sim, const struct scenario_run *run)
{
    const struct scenario *scenario = &scenarios[run->number];
    struct cluster_options options = {
        .n_nodes = (unsigned)strlen(scenario->regions),
        .n_standbys = scenario->n_standbys,
        .has_churn = true,
        .has_no_operators = true,
        .feature_level = FEATURE_LEVEL,
        .client_period_ms = 1000,
        .snapshot_threshold_bytes =
            scenario->checkpoint_bytes > 0 ? scenario->checkpoint_bytes : 64u << 20,
        .memory_bytes = BUDGET_LEAST_BYTES,
        .distance = {.mbit_per_s = scenario->mbit_per_s,
                     .round_trip_ms = {0, scenario->round_trip_ms, scenario->round_trip_ms},
                     .shares_connection = run->shares_connection},
    };

    for (unsigned i = 0; i < options.n_nodes; i++) {
        options.distance.region_of[i] = (unsigned)(scenario->regions[i] - '0');
    }
    return cluster_open(sim, &options);
}

static void prepare(const struct stage *s)
{
    uint64_t since_ms = sim_now_ms(s->sim);

    cluster_quiet(s->cluster, true);
    cluster_calm(s->cluster);
    while (s->cluster->state_level < FEATURE_LEVEL &&
           keep_waiting(s, since_ms, "the newest feature level")) {
    }
    cluster_run(s->cluster, SETTLE_MS);
    move_leader(s, 0);
    cluster_run(s->cluster, SETTLE_MS);
}

void scenario_run(struct sim *sim, const struct scenario_run *run)
{
    struct stage stage = {.sim = sim, .figures = run->figures};

    sim_trace(sim, "scenario %s", scenario_name(run->number));
    stage.round_trip_ms = scenarios[run->number].round_trip_ms;
    stage.cluster = open_cluster(sim, run);
    prepare(&stage);
    scenarios[run->number].script(&stage);

    load_all(&stage, NULL);
    cluster_run(stage.cluster, SETTLE_MS);
    cluster_check_converged(stage.cluster, cluster_highest(stage.cluster));
    if (sim_has_failed(sim)) {
        cluster_describe(stage.cluster);
    }
    cluster_close(stage.cluster);
}
