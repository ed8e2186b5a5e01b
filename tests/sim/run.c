#include "tests/sim/run.h"

#include <string.h>

#include "raft/repair/doubt.h"
#include "storage/schema/feature.h"
#include "tests/sim/cluster_private.h"
#include "tests/sim/damage.h"
#include "tests/sim/distance.h"
#include "tests/sim/pairs.h"
#include "tests/sim/repair_cases.h"
#include "tests/sim/scenarios.h"
#include "tests/sim/time_cases.h"

#define FAULTS_MS   44000u
#define PROGRESS_MS 5000u
#define SETTLE_MS   2000u
/* A node that waits for state restarts after 5 s without a leader, and may be needed as a voter. */
#define HEALED_LEADER_MS 9000u
#define HEALED_STATE_MS  20000u
#define MANY_BYTES       (4u << 20)
/* After a second a leader hands over, and tries again when that did not succeed. */
#define SLOW_DISK_MS   3000u
#define SLOW_LEADER_MS 4000u
/* One seed in so many also runs a scenario. */
#define SCENARIO_SEEDS 10u
#define SHORT_FAULTS_MS 15000U

#define LONGEST_DELAY_MS 2000U /* The level must still rise after the last fault. */

static void draw_options(struct sim *sim, struct cluster_options *options)
{
    *options = (struct cluster_options){.n_nodes = sim_between(sim, 3, 5)};
    options->loss_percent = sim_once_in(sim, 2) ? 0 : sim_between(sim, 0, 5);
    options->client_period_ms = sim_between(sim, 10, 100);
    options->snapshot_threshold_bytes =
        sim_once_in(sim, 2) ? (32u << 10) << sim_between(sim, 0, 3) : MANY_BYTES;
    options->clock_jumps = sim_once_in(sim, 3);
    options->is_disorderly = sim_once_in(sim, 4);
    options->breaks = sim_once_in(sim, 2);
    options->has_state = sim_once_in(sim, 2);
    options->has_churn = sim_once_in(sim, 2);
    options->varies_appends = sim_once_in(sim, 3);
    if (options->has_churn) {
        options->n_founders = sim_between(sim, 1, 5);
        options->n_nodes = 7;
        options->clock_jumps = false; /* One clock of two may be wrong, then both count. */
        options->snapshot_threshold_bytes = MANY_BYTES; /* Only new ones lack the state. */
        options->replay_entries = sim_once_in(sim, 2) ? sim_between(sim, 50, 1000) : 0;
        options->replace_dead_ms = sim_once_in(sim, 2) ? sim_between(sim, 200, 3000) : 0;
    }
    if (options->has_state) {
        options->client_period_ms += 50; /* It costs more. */
    }
}

/* Half of the runs are rolling upgrades from the base level. In the others, all programs have one
 * level. So do runs with temporary members, because the level does not wait for a silent one. */
static void draw_programs(struct sim *sim, struct cluster_options *options)
{
    options->has_upgrades = sim_once_in(sim, 2) && !options->has_temporary;
    options->feature_level = sim_between(sim, FEATURE_LEVEL_BASE, FEATURE_LEVEL);
    options->feature_delay_ms = sim_once_in(sim, 4) ? sim_between(sim, 1, LONGEST_DELAY_MS) : 0;
    if (options->has_upgrades) {
        sim_trace(sim, "%s", "programs are upgraded");
    } else {
        sim_trace(sim, "programs support feature level %u", options->feature_level);
    }
}

/* Everything is well again, but for one node that may stay dead: the one that is, if there is. */
static void heal(struct sim *sim, struct cluster *cluster)
{
    unsigned n_nodes = cluster_size(cluster);
    bool may_lose = sim_once_in(sim, 3) && !cluster_has_churn(cluster); /* It may be one of two. */
    int dead = may_lose && !damage_has_doubt(cluster) ? (int)sim_between(sim, 0, n_nodes - 1) : -1;

    for (unsigned i = 0; i < n_nodes; i++) {
        dead = cluster_is_lost(cluster, i) ? (int)i : dead;
    }
    cluster_heal(cluster);
    cluster_end_churn(cluster);
    cluster_set_loss(cluster, 0);
    if (cluster_has_distance(cluster)) {
        distance_heal(cluster);
    }
    for (unsigned i = 0; i < n_nodes; i++) {
        if ((int)i == dead) {
            cluster_crash(cluster, i);
            continue;
        }
        cluster_restart(cluster, i);
        cluster_slow_disk(cluster, i, 0);
        cluster_slow_executor(cluster, i, 0);
        cluster_set_free_disk(cluster, i, UINT64_MAX / 2);
    }
}

/* Enough voters live and have their state, also without node @without (-1: with all). */
static bool has_majority(const struct cluster *cluster, int without)
{
    unsigned n_voters = 0;
    unsigned n = 0;

    if (cluster_has_churn(cluster) && without < 0) {
        return true; /* All are there. */
    }
    for (unsigned i = 0; i < cluster_size(cluster); i++) {
        if (cluster_is_voter(cluster, i)) {
            n_voters++;
            n += (int)i != without && cluster_is_alive(cluster, i) &&
                 !cluster_needs_state(cluster, i);
        }
    }
    return n > n_voters / 2;
}

static void wait_for_leader(struct sim *sim, struct cluster *cluster)
{
    uint64_t limit_ms = sim_now_ms(sim) + HEALED_LEADER_MS;

    if (damage_has_missed_change(cluster)) {
        limit_ms += DOUBT_MISSED_CHANGE_MS;
    }
    while (cluster_leader(cluster) < 0 && sim_now_ms(sim) < limit_ms && !sim_has_failed(sim)) {
        cluster_run(cluster, 10);
    }
    SIM_EXPECT(sim, cluster_leader(cluster) >= 0, "%s", "nobody leads after all is healed");
}

/* Whoever lacks the state gets it. */
static void wait_for_states(struct sim *sim, struct cluster *cluster)
{
    uint64_t limit_ms = sim_now_ms(sim) + HEALED_STATE_MS;
    unsigned i = 0;

    while (i < cluster_size(cluster) && !sim_has_failed(sim)) {
        if (!cluster_needs_state(cluster, i)) {
            i++;
        } else {
            SIM_EXPECT(sim, sim_now_ms(sim) < limit_ms, "node %u gets no state after all is healed",
                       i);
            cluster_run(cluster, 10);
        }
    }
}

static void run_on(struct sim *sim, struct cluster *cluster, uint64_t until_ms, uint64_t ms)
{
    uint64_t now_ms = sim_now_ms(sim);

    if (until_ms != 0 && now_ms + ms > until_ms) {
        ms = until_ms > now_ms ? until_ms - now_ms : 0;
    }
    if (ms > 0) {
        cluster_run(cluster, ms);
    }
}

/* All is well, but the leader's disk takes seconds for each write: another one must lead. The first
 * may be elected once more later, and hands over again. */
static void slow_leader(struct sim *sim, struct cluster *cluster)
{
    int leader = cluster_leader(cluster);
    uint64_t term = leader < 0 ? 0 : cluster_term(cluster, (unsigned)leader);

    if (!sim_once_in(sim, 4) || leader < 0 || !has_majority(cluster, leader)) {
        return;
    }
    sim_trace(sim, "the disk of node %d takes %u ms from now on", leader, SLOW_DISK_MS);
    cluster_slow_disk(cluster, (unsigned)leader, SLOW_DISK_MS);
    run_on(sim, cluster, 0, SLOW_LEADER_MS);
    SIM_EXPECT(sim,
               cluster_leader(cluster) != leader || cluster_term(cluster, (unsigned)leader) > term,
               "node %d leads on with a slow disk", leader);
    cluster_slow_disk(cluster, (unsigned)leader, 0);
    /* What was given to the disk before it got well; then what came meanwhile, entry by entry, of
     * which the disk takes little more than clients bring (seed 246). */
    run_on(sim, cluster, 0, SLOW_DISK_MS);
    cluster_quiet(cluster, true);
    run_on(sim, cluster, 0, SLOW_LEADER_MS + SLOW_DISK_MS);
}

static void run_cluster(struct run *run, struct sim *sim, struct cluster *cluster)
{
    struct cluster_counts before;
    struct cluster_counts after;
    uint64_t settled;

    run_on(sim, cluster, run->until_ms, FAULTS_MS);
    if (sim_has_failed(sim) || (run->until_ms != 0 && sim_now_ms(sim) >= run->until_ms)) {
        return;
    }
    heal(sim, cluster);
    wait_for_leader(sim, cluster);
    if (has_majority(cluster, -1)) {
        wait_for_states(sim, cluster);
    }
    run_on(sim, cluster, 0, PROGRESS_MS);
    cluster_counts(cluster, &before);
    if (cluster_has_distance(cluster) && has_majority(cluster, -1)) {
        distance_check_calm(cluster, PROGRESS_MS);
    } else {
        run_on(sim, cluster, 0, PROGRESS_MS);
    }
    cluster_counts(cluster, &after);
    if (has_majority(cluster, -1)) {
        SIM_EXPECT(sim, after.acknowledged > before.acknowledged, "%s", "nothing goes on");
        SIM_EXPECT(sim, after.reads > before.reads, "%s", "no read goes on");
    }
    slow_leader(sim, cluster);
    cluster_quiet(cluster, true);
    run_on(sim, cluster, 0, SETTLE_MS);
    cluster_wait_for_temporary(cluster);
    settled = cluster_highest(cluster); /* Things go on falling due. */
    run_on(sim, cluster, 0, SETTLE_MS / 2);
    if (has_majority(cluster, -1)) {
        cluster_check_converged(cluster, settled);
    }
    cluster_check_histories(cluster);
}

void run_finish(struct run *run, struct sim *sim, struct cluster *cluster)
{
    struct cluster_counts counts;

    cluster_counts(cluster, &counts);
    run_add_counts(&run->counts, &counts);
    run->failed_ms = 0;
    if (sim_has_failed(sim)) {
        sim_trace(sim, "%s", sim_failure(sim));
        cluster_describe(cluster);
        run->failed_ms = sim_now_ms(sim);
        (void)snprintf(run->failure, sizeof run->failure, "%s",
                       sim_failure(sim)); /* Longer text is cut. */
    }
    run->digest ^= sim_digest(sim);
    cluster_close(cluster);
    sim_close(sim);
}

/* Successive seeds go through all scenarios, and then through them with a shared connection. */
static void run_scenario(struct run *run)
{
    uint64_t turn = run->seed / SCENARIO_SEEDS;
    const struct scenario_run scenario = {.number = (unsigned)(turn % SCENARIOS),
                                          .shares_connection = turn / SCENARIOS % 2 == 1,
                                          .figures = run->trace};
    struct sim *sim = sim_open(run->seed);

    sim_set_trace(sim, run->trace, run->with_notes);
    scenario_run(sim, &scenario);
    if (sim_has_failed(sim)) {
        run->failed_ms = sim_now_ms(sim);
        (void)snprintf(run->failure, sizeof run->failure, "in scenario %s %s",
                       scenario_name(scenario.number), sim_failure(sim)); /* Longer text is cut. */
    }
    sim_close(sim);
}

static bool run_random(struct run *run)
{
    struct sim *sim = sim_open(run->seed);
    struct cluster_options options;
    struct cluster *cluster;
    struct faults faults;

    sim_set_trace(sim, run->trace, run->with_notes);
    draw_options(sim, &options);
    options.has_wide_window = run->seed % 7 < 2;
    options.has_workers = options.has_state && run->seed % 2 == 0;
    options.has_chats = options.has_state && run->seed % 10 == 9;
    if (options.has_churn && run->seed % 3 == 0) {
        options.has_temporary = true;
        options.n_founders = options.n_founders > 4 ? 3 : options.n_founders;
    }
    draw_programs(sim, &options);
    faults_draw(&faults, run->seed, options.n_nodes, FAULTS_MS);
    if (run->seed % 3 == 1) {
        faults_add_damage(&faults, options.has_churn);
    }
    for (unsigned i = 0; i < faults.n; i++) {
        faults.fault[i].is_off =
            run->without[i] || (options.has_churn && (faults.fault[i].kind == FAULT_LOST_LOG ||
                                                      faults.fault[i].kind == FAULT_CLOCK));
    }
    sim_trace(sim, "seed %llu: %u nodes, %s, %u %% loss, %s, snapshots after %llu bytes",
              (unsigned long long)run->seed, options.n_nodes,
              options.has_state ? "real state" : "a record", options.loss_percent,
              options.is_disorderly ? "disorder" : "order",
              (unsigned long long)options.snapshot_threshold_bytes);
    if (run->seed % 5 < 2) {
        distance_draw(sim, &options);
    }
    cluster = cluster_open(sim, &options);
    faults_schedule(&faults, sim, cluster);
    run_cluster(run, sim, cluster);
    run->n_faults = faults.n;
    run_finish(run, sim, cluster);
    if (run->failed_ms == 0 && run->until_ms == 0 && run->seed % SCENARIO_SEEDS == 2) {
        run_scenario(run);
    }
    if (run->failed_ms == 0 && run->until_ms == 0 && run->seed % SCENARIO_SEEDS == 7) {
        return repair_cases_run(run, run->seed / SCENARIO_SEEDS);
    }
    if (run->failed_ms == 0 && run->until_ms == 0 && run->seed % SCENARIO_SEEDS == 3) {
        return time_cases_run(run, run->seed / SCENARIO_SEEDS);
    }
    return run->failed_ms == 0;
}

/* All nodes stop, and start with clocks that are right, or wrong by seconds or by centuries. */
static void start_cold(struct run *run, struct sim *sim, struct cluster *cluster)
{
    static const int64_t errors_s[] = {0, 3, -3, 86400, -86400, 31536000, -1700000000, 5600000000};

    for (unsigned i = 0; i < cluster_size(cluster); i++) {
        cluster_crash(cluster, i);
    }
    run_on(sim, cluster, run->until_ms, 200);
    cluster->clocks.are_arbitrary = true;
    for (unsigned i = 0; i < cluster_size(cluster); i++) {
        const unsigned choice = sim_between(sim, 0, sizeof errors_s / sizeof *errors_s - 1);

        cluster_jump_clock(cluster, i, errors_s[choice] * 1000);
        cluster_restart(cluster, i);
    }
    run_on(sim, cluster, run->until_ms, SETTLE_MS);
}

/* Every node checks at each tick that it sees no other history (repairs.c). */
static bool run_false_alarm(struct run *run)
{
    struct sim *sim = sim_open(run->seed);
    const struct cluster_options options = {
        .n_nodes = 3 + (unsigned)(run->seed % 3),
        .feature_level = FEATURE_LEVEL,
        .has_repairs = true,
        .loss_percent = run->seed % 5 == 0 ? 3 : 0,
        .is_disorderly = run->seed % 4 == 0,
        .breaks = run->seed % 2 == 0,
        .client_period_ms = 100,
        .snapshot_threshold_bytes = 4U << 10,
    };
    struct cluster *cluster;
    struct faults faults;

    sim_set_trace(sim, run->trace, run->with_notes);
    faults_draw(&faults, run->seed, options.n_nodes, SHORT_FAULTS_MS);
    faults_add_damage(&faults, false);
    for (unsigned i = 0; i < faults.n; i++) {
        faults.fault[i].is_off = run->without[i] || faults.fault[i].kind == FAULT_FLOOD;
    }
    cluster = cluster_open(sim, &options);
    faults_schedule(&faults, sim, cluster);
    run_on(sim, cluster, run->until_ms, SHORT_FAULTS_MS + PROGRESS_MS);
    start_cold(run, sim, cluster);
    start_cold(run, sim, cluster);
    run->n_faults = faults.n;
    run_finish(run, sim, cluster);
    return run->failed_ms == 0;
}

bool run_seed(struct run *run)
{
    run->counts = (struct cluster_counts){.acknowledged = 0};
    run->digest = 0;
    switch (run->kind) {
    case RUN_PAIR:
        return pairs_run(run);
    case RUN_REPAIR_CASE:
        return repair_cases_run(run, run->seed);
    case RUN_TIME_CASE:
        return time_cases_run(run, run->seed);
    case RUN_FALSE_ALARM:
        return run_false_alarm(run);
    case RUN_RANDOM:
        break;
    }
    return run_random(run);
}

/* --- Counts: a struct of nothing but numbers --- */

void run_add_counts(struct cluster_counts *sum, const struct cluster_counts *counts)
{
    uint64_t total[sizeof *sum / sizeof(uint64_t)];
    uint64_t more[sizeof *sum / sizeof(uint64_t)];

    memcpy(total, sum, sizeof total);
    memcpy(more, counts, sizeof more);
    for (size_t i = 0; i < sizeof total / sizeof *total; i++) {
        total[i] += more[i];
    }
    memcpy(sum, total, sizeof total);
}

void run_print_counts(const struct cluster_counts *counts)
{
    (void)printf(
        "%llu commands acknowledged, %llu refused, %llu uncertain, %llu reads, %llu failed; "
        "%llu leaders, %llu crashes, %llu bundles sent anew, %llu snapshots, %llu transfers, %llu "
        "maintenance steps, %llu logs cut off, %llu states compared, %llu histories checked, "
        "%llu changes of members, %llu configurations, %llu that did not wait for a voter, "
        "%llu dead voters replaced, %llu feature "
        "levels raised, %llu upgrades, %llu commands executed at the base level, %llu above it, "
        "%llu refused for their level, %llu tasks given out, %llu completed, %llu steps and "
        "signals, %llu commands on chats, "
        "%llu temporary members left, %llu "
        "were killed, %llu torn log ends, %llu doubts, %llu repairs, %llu postponed, %llu "
        "diverged\n",
        (unsigned long long)counts->acknowledged, (unsigned long long)counts->refused,
        (unsigned long long)counts->uncertain, (unsigned long long)counts->reads,
        (unsigned long long)counts->failed_reads, (unsigned long long)counts->elections,
        (unsigned long long)counts->crashes, (unsigned long long)counts->resubmitted,
        (unsigned long long)counts->snapshots, (unsigned long long)counts->transfers,
        (unsigned long long)counts->maintained, (unsigned long long)counts->cuts,
        (unsigned long long)counts->compared, (unsigned long long)counts->histories,
        (unsigned long long)counts->changes, (unsigned long long)counts->configurations,
        (unsigned long long)counts->by_majority,
        (unsigned long long)counts->replaced, (unsigned long long)counts->raised,
        (unsigned long long)counts->upgrades, (unsigned long long)counts->at_base,
        (unsigned long long)counts->above_base, (unsigned long long)counts->unsupported,
        (unsigned long long)counts->given, (unsigned long long)counts->completed,
        (unsigned long long)counts->records, (unsigned long long)counts->chat_commands,
        (unsigned long long)counts->departed,
        (unsigned long long)counts->killed, (unsigned long long)counts->torn,
        (unsigned long long)counts->doubts, (unsigned long long)counts->repairs,
        (unsigned long long)counts->postponed, (unsigned long long)counts->diverged);
}
