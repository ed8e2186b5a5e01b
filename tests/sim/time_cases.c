#include "tests/sim/time_cases.h"

#include <stdlib.h>

#include "tests/sim/cluster_private.h"
#include "tests/sim/repair_cases.h"

#define NODES      3U
#define HOUR_MS    INT64_C(3600000)
#define DAY_MS     (24 * HOUR_MS)
#define SETTLED_MS 6000U
#define NEAR_MS    1000

#define EXPECT(fact, text) SIM_EXPECT(cluster->sim, fact, "%s", text)

static unsigned any_node(struct cluster *cluster)
{
    return sim_between(cluster->sim, 0, NODES - 1);
}

static unsigned leader_of(struct cluster *cluster)
{
    const int leader = cluster_leader(cluster);

    EXPECT(leader >= 0, "no node leads");
    return leader < 0 ? 0 : (unsigned)leader;
}

/* Writes succeed, and cluster time is then @lead_ms ahead of true time, within @margin_ms. */
static void expect_lead(struct cluster *cluster, int64_t lead_ms, int64_t margin_ms)
{
    uint64_t before;
    int64_t found_ms;

    cluster_run(cluster, SETTLED_MS);
    before = cluster->counts.acknowledged;
    cluster_run(cluster, 500);
    EXPECT(cluster->counts.acknowledged > before, "no write succeeds");
    found_ms = (int64_t)(cluster_time_ms(cluster) - cluster_true_ms(cluster));
    SIM_EXPECT(cluster->sim, llabs(found_ms - lead_ms) < margin_ms,
               "cluster time is %lld ms ahead, not %lld", (long long)found_ms, (long long)lead_ms);
}

static void expect_right_time(struct cluster *cluster)
{
    expect_lead(cluster, 0, NEAR_MS);
}

/* The time during which no node ran is missing too. */
static void expect_held(struct cluster *cluster, int64_t gap_ms)
{
    struct node_status *status = malloc(sizeof *status);

    expect_lead(cluster, -gap_ms, 10 * NEAR_MS);
    cluster_status(cluster, leader_of(cluster), status);
    EXPECT(status->is_time_held, "the status does not say that time is held");
    free(status);
}

static void expect_refusing_nodes(struct cluster *cluster, unsigned expected)
{
    struct node_status *status = malloc(sizeof *status);
    unsigned n = 0;

    for (unsigned i = 0; i < NODES; i++) {
        cluster_status(cluster, i, status);
        n += status->is_time_held_since_start ? 1 : 0;
    }
    free(status);
    SIM_EXPECT(cluster->sim, n == expected, "%u nodes refuse writes for the time, not %u", n,
               expected);
}

/* The clients continue at once, before any node has had a tick. */
static void sleep_for(struct cluster *cluster, int64_t ms)
{
    cluster->clocks.slept_ms += (uint64_t)ms;
    cluster_flood(cluster, 1, 100);
}

static void stop_for(struct cluster *cluster, int64_t ms, bool is_restored)
{
    if (is_restored) { /* A restored node has no entry to replay. */
        cluster_quiet(cluster, true);
        cluster_run(cluster, 1000);
        cluster_quiet(cluster, false);
    }
    for (unsigned i = 0; i < NODES; i++) {
        if (is_restored) {
            cluster->nodes[i].executor.durable = cluster->nodes[i].executor.now;
        }
        cluster_crash(cluster, i);
    }
    cluster_run(cluster, 100);
    cluster->clocks.slept_ms += (uint64_t)ms;
    cluster->clocks.restored_ms = is_restored ? cluster_true_ms(cluster) : 0;
    for (unsigned i = 0; i < NODES; i++) {
        cluster_restart(cluster, i);
    }
    cluster->clocks.restored_ms = 0;
}

static void set_two_clocks(struct cluster *cluster, unsigned except, int64_t offset_ms)
{
    for (unsigned i = 0; i < NODES; i++) {
        cluster_jump_clock(cluster, i, i == except ? 0 : offset_ms);
    }
}

static enum status accept_time(struct cluster *cluster, int64_t error_ms)
{
    const struct member_change change = {.kind = MEMBER_CHANGE_ACCEPT_TIME,
                                         .from = cluster_true_ms(cluster) + (uint64_t)error_ms};

    cluster_ask_change(cluster, any_node(cluster), &change);
    cluster_run(cluster, 3000);
    return cluster_change(cluster)->base.status;
}

/* --- Sleeps and stops --- */

static void all_sleep(struct cluster *cluster)
{
    for (unsigned i = 0; i < 6; i++) {
        sleep_for(cluster,
                  i == 0 ? 7 * DAY_MS - 1000 : sim_between(cluster->sim, 11, 99999) * 1000L);
        expect_right_time(cluster);
    }
}

static void two_sleep_and_one_is_dead(struct cluster *cluster)
{
    const unsigned dead = any_node(cluster);

    cluster_crash(cluster, dead);
    cluster_run(cluster, SETTLED_MS);
    sleep_for(cluster, 8 * HOUR_MS);
    expect_right_time(cluster);
    cluster_restart(cluster, dead);
    expect_right_time(cluster);
}

static void the_leader_crashes_during_a_step(struct cluster *cluster)
{
    for (unsigned i = 0; i < 4; i++) {
        const unsigned leader = leader_of(cluster);

        sleep_for(cluster, 8 * HOUR_MS);
        cluster_run(cluster, sim_between(cluster->sim, 0, 2200));
        cluster_crash(cluster, leader);
        cluster_run(cluster, sim_between(cluster->sim, 0, 3000));
        cluster_restart(cluster, leader);
        expect_right_time(cluster);
    }
}

static void all_stop_for_6_days(struct cluster *cluster)
{
    stop_for(cluster, 6 * DAY_MS, false);
    expect_refusing_nodes(cluster, 0);
    expect_right_time(cluster);
}

static void all_stop_for_90_days(struct cluster *cluster)
{
    cluster->clocks.must_not_lag = false;
    stop_for(cluster, 90 * DAY_MS, false);
    expect_refusing_nodes(cluster, NODES); /* By their own clocks, */
    expect_held(cluster, 90 * DAY_MS);
    expect_refusing_nodes(cluster, NODES); /* and by the majority clock. */
    stop_for(cluster, 0, false);
    expect_held(cluster, 90 * DAY_MS);
    EXPECT(accept_time(cluster, 2 * DAY_MS) == STATUS_PERMISSION, "a later date is accepted");
    EXPECT(accept_time(cluster, -2 * DAY_MS) == STATUS_PERMISSION, "an earlier date is accepted");
    expect_held(cluster, 90 * DAY_MS);
    cluster->clocks.has_consent = true;
    EXPECT(accept_time(cluster, -DAY_MS) == STATUS_OK, "the right date is refused");
    expect_right_time(cluster);
    expect_refusing_nodes(cluster, 0);
    sleep_for(cluster, 8 * DAY_MS);
    expect_held(cluster, 8 * DAY_MS);
    expect_refusing_nodes(cluster, 0);
    sleep_for(cluster, 8 * DAY_MS);
    cluster->clocks.has_consent = true;
    EXPECT(accept_time(cluster, 0) == STATUS_OK, "the right date is refused just after a sleep");
    expect_right_time(cluster);
}

static void held_time_does_not_creep_into_a_step(struct cluster *cluster)
{
    cluster->clocks.must_not_lag = false;
    sleep_for(cluster, 7 * DAY_MS + 2000);
    cluster_run(cluster, 30000);
    expect_held(cluster, 7 * DAY_MS);
}

/* --- Wrong clocks --- */

static void one_clock_jumps(struct cluster *cluster)
{
    static const int64_t offsets_ms[] = {HOUR_MS, -HOUR_MS, 40 * DAY_MS, -40 * DAY_MS};

    for (size_t i = 0; i < sizeof offsets_ms / sizeof offsets_ms[0]; i++) {
        const unsigned node = i < 2 ? leader_of(cluster) : any_node(cluster);

        cluster_jump_clock(cluster, node, offsets_ms[i]);
        cluster_run(cluster, 8000);
        expect_right_time(cluster);
        cluster_jump_clock(cluster, node, 0);
        cluster_run(cluster, 3000);
    }
}

static void one_clock_jumps_and_one_node_is_dead(struct cluster *cluster)
{
    cluster_crash(cluster, any_node(cluster));
    cluster_run(cluster, SETTLED_MS);
    one_clock_jumps(cluster);
}

static void two_clocks_are_3_days_ahead_for_a_while(struct cluster *cluster)
{
    cluster->clocks.ahead_ms = 3 * DAY_MS;
    set_two_clocks(cluster, any_node(cluster), 3 * DAY_MS);
    expect_lead(cluster, 3 * DAY_MS, NEAR_MS);
    set_two_clocks(cluster, 0, 0);
    cluster_run(cluster, 30000 - SETTLED_MS);
    expect_lead(cluster, 3 * DAY_MS - 3000, NEAR_MS);
}

static void two_clocks_are_far_off_for_a_while(struct cluster *cluster)
{
    static const int64_t offsets_ms[] = {365 * DAY_MS, -365 * DAY_MS, -(int64_t)WALL_EPOCH_MS};

    for (size_t i = 0; i < sizeof offsets_ms / sizeof offsets_ms[0]; i++) {
        set_two_clocks(cluster, any_node(cluster), offsets_ms[i]);
        cluster_run(cluster, 8000);
        expect_right_time(cluster);
        set_two_clocks(cluster, 0, 0);
        expect_right_time(cluster);
    }
}

/* --- Restores --- */

static void a_restore_a_year_later_steps(struct cluster *cluster)
{
    cluster->clocks.has_consent = true;
    stop_for(cluster, 365 * DAY_MS, true);
    expect_right_time(cluster);
}

static void only_the_first_entry_has_the_consent_of_a_restore(struct cluster *cluster)
{
    cluster->clocks.must_not_lag = false;
    stop_for(cluster, 365 * DAY_MS, true);
    set_two_clocks(cluster, NODES, -(int64_t)WALL_EPOCH_MS);
    expect_lead(cluster, -365 * DAY_MS, 10 * NEAR_MS);
    set_two_clocks(cluster, NODES, 0);
    expect_held(cluster, 365 * DAY_MS);
}

static void (*const cases[TIME_CASES])(struct cluster *cluster) = {
    all_sleep,
    two_sleep_and_one_is_dead,
    the_leader_crashes_during_a_step,
    all_stop_for_6_days,
    all_stop_for_90_days,
    held_time_does_not_creep_into_a_step,
    one_clock_jumps,
    one_clock_jumps_and_one_node_is_dead,
    two_clocks_are_3_days_ahead_for_a_while,
    two_clocks_are_far_off_for_a_while,
    a_restore_a_year_later_steps,
    only_the_first_entry_has_the_consent_of_a_restore,
};

bool time_cases_run(struct run *run, uint64_t number)
{
    const struct cluster_options options = repair_cases_options(NODES, true);
    struct sim *sim = sim_open(run->seed);
    struct cluster *cluster;

    sim_set_trace(sim, run->trace, run->with_notes);
    sim_trace(sim, "time case %u", (unsigned)(number % TIME_CASES));
    cluster = cluster_open(sim, &options);
    cluster_calm(cluster);
    cluster->clocks.must_not_lag = true;
    cluster_run(cluster, sim_between(sim, 4000, 5000));
    cases[number % TIME_CASES](cluster);
    run_finish(run, sim, cluster);
    return run->failed_ms == 0;
}
