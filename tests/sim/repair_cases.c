#include "tests/sim/repair_cases.h"

#include "storage/schema/feature.h"
#include "tests/sim/cluster_private.h"
#include "tests/sim/damage.h"
#include "tests/sim/repairs.h"

#define ELECTION_MS      1500U
#define STALLED_MS       60000U
#define HEALED_MS        20000U
#define STOPPED_MS       5000U
#define SHORT_HISTORY_MS 3000U
#define LONG_HISTORY_MS  20000U

#define EXPECT(fact, text) SIM_EXPECT(cluster->sim, fact, "%s", text)

/* The leader when a case begins, and the nodes that follow it by number. */
struct roles {
    unsigned a;
    unsigned b;
    unsigned c;
    unsigned n_elections; /* For the cases that run with and without some. */
};

struct cluster_options repair_cases_options(unsigned n_nodes, bool has_checkpoints)
{
    return (struct cluster_options){
        .n_nodes = n_nodes,
        .has_churn = true, /* For the table of members, in which turns are taken. */
        .has_no_operators = true,
        .has_repairs = true,
        .feature_level = FEATURE_LEVEL,
        .client_period_ms = 60,
        .snapshot_threshold_bytes = has_checkpoints ? 8U << 10 : 64U << 20,
    };
}

static void expect_commits(struct cluster *cluster, unsigned ms)
{
    for (unsigned passed_ms = 0; passed_ms < ms; passed_ms += ELECTION_MS) {
        const uint64_t before = cluster->counts.acknowledged;

        cluster_run(cluster, ELECTION_MS);
        EXPECT(cluster->counts.acknowledged > before, "no write succeeds");
    }
}

static void expect_no_leader(struct cluster *cluster)
{
    cluster_run(cluster, DOUBT_LEADERLESS_MS + ELECTION_MS);
    EXPECT(cluster_leader(cluster) < 0, "a node leads that may lack acknowledged writes");
}

static void expect_all_whole(struct cluster *cluster)
{
    expect_commits(cluster, HEALED_MS);
    for (unsigned i = 0; i < cluster_size(cluster); i++) {
        SIM_EXPECT(cluster->sim,
                   cluster_is_alive(cluster, i) && !repairs_is_waiting(cluster, i) &&
                       !repairs_has_postponed(cluster, i),
                   "node %u is not repaired", i);
    }
}

/* --- Doubt and damaged logs --- */

/* Only a and b have the last writes, and b loses them. Afterwards no node runs. */
static void lose_second_copy(struct cluster *cluster, struct roles r)
{
    damage_take_copy(cluster, r.b);
    cluster_run(cluster, ELECTION_MS);
    cluster_crash(cluster, r.c);
    cluster_run(cluster, 500);
    cluster_crash(cluster, r.a);
    cluster_crash(cluster, r.b);
    damage_revert(cluster, r.b);
}

static void a_voter_in_doubt_waits_for_the_other_copy(struct cluster *cluster, struct roles r)
{
    lose_second_copy(cluster, r);
    cluster_restart(cluster, r.b);
    cluster_restart(cluster, r.c);
    expect_no_leader(cluster);
    cluster_restart(cluster, r.a);
    expect_all_whole(cluster);
}

static void a_voter_under_repair_is_absent(struct cluster *cluster, struct roles r)
{
    lose_second_copy(cluster, r);
    repairs_damage_log(cluster, r.a);
    cluster_restart(cluster, r.a);
    cluster_restart(cluster, r.b);
    cluster_restart(cluster, r.c);
    expect_no_leader(cluster);
}

static void doubt_lasts_until_the_log_is_stored(struct cluster *cluster, struct roles r)
{
    repairs_damage_log(cluster, r.b);
    cluster_slow_disk(cluster, r.b, 4000);
    expect_commits(cluster, 3000);
    EXPECT(damage_is_in_doubt(cluster, r.b), "the doubt ends before the log is stored");
    cluster_slow_disk(cluster, r.b, 0);
    expect_all_whole(cluster);
}

static void a_half_filled_log_does_not_vote(struct cluster *cluster, struct roles r)
{
    cluster_flood(cluster, 20, 40000); /* The log is sent in several parts. */
    cluster_run(cluster, ELECTION_MS);
    cluster_slow_disk(cluster, r.c, STALLED_MS);
    cluster_run(cluster, 500);
    repairs_damage_log(cluster, r.b);
    for (unsigned ms = 0; ms < ELECTION_MS && repairs_log_end(cluster, r.b) == 0; ms++) {
        cluster_run(cluster, 1);
    }
    cluster_crash(cluster, r.a);
    cluster_crash(cluster, r.c);
    cluster_restart(cluster, r.c);
    expect_no_leader(cluster);
    cluster_restart(cluster, r.a);
    expect_all_whole(cluster);
}

static void a_node_without_its_term_stays_out(struct cluster *cluster, struct roles r)
{
    cluster_crash(cluster, r.b);
    repairs_lose_promise(cluster, r.b);
    repairs_damage_log(cluster, r.b);
    cluster_restart(cluster, r.b);
    expect_commits(cluster, 3000);
    EXPECT(repairs_has_stopped(cluster, r.b), "it runs without its term");
}

/* --- Damaged states --- */

static void a_donor_postpones_its_damage(struct cluster *cluster, struct roles r)
{
    repairs_hold_snapshots(cluster, r.a, true);
    repairs_hide_damage(cluster, r.b);
    repairs_damage_state(cluster, r.c);
    (void)repairs_take_snapshot(cluster, r.b); /* It fails. */
    expect_commits(cluster, 6000);
    EXPECT(repairs_has_postponed(cluster, r.b), "the donor stops while a member lacks its state");
    repairs_hold_snapshots(cluster, r.a, false);
    expect_all_whole(cluster);
}

static void two_donors_take_turns(struct cluster *cluster, struct roles r)
{
    repairs_hold_snapshots(cluster, r.c, true);
    repairs_hide_damage(cluster, r.a);
    repairs_hide_damage(cluster, r.b);
    cluster_isolate(cluster, r.c); /* Both become free to stop at the same moment. */
    cluster_run(cluster, ELECTION_MS);
    (void)repairs_take_snapshot(cluster, r.a); /* Both fail. */
    (void)repairs_take_snapshot(cluster, r.b);
    repairs_hold_snapshots(cluster, r.c, false);
    cluster_run(cluster, ELECTION_MS);
    EXPECT(repairs_has_postponed(cluster, r.a) && repairs_has_postponed(cluster, r.b),
           "a donor stops while a voter is away");
    cluster_heal(cluster);
    for (unsigned ms = 0; ms < HEALED_MS; ms += 10) {
        cluster_run(cluster, 10);
        EXPECT(!cluster_needs_state(cluster, r.a) || !cluster_needs_state(cluster, r.b),
               "two voters have given up their states at once");
    }
}

static void two_donors_heal_from_the_third(struct cluster *cluster, struct roles r)
{
    repairs_hide_damage(cluster, r.b);
    repairs_hide_damage(cluster, r.c);
    (void)repairs_take_snapshot(cluster, r.b); /* Both fail. */
    (void)repairs_take_snapshot(cluster, r.c);
    for (unsigned ms = 0; ms < 5000; ms += 10) {
        cluster_run(cluster, 10);
        EXPECT(!cluster_needs_state(cluster, r.b) || !cluster_needs_state(cluster, r.c),
               "two voters have given up their states at once");
    }
    expect_all_whole(cluster);
}

static void a_waiting_node_s_disk_blocks_no_write(struct cluster *cluster, struct roles r)
{
    repairs_hold_snapshots(cluster, r.a, true);
    repairs_hold_snapshots(cluster, r.c, true);
    repairs_damage_state(cluster, r.b);
    cluster_set_free_disk(cluster, r.b, REPAIRS_LOW_DISK_BYTES);
    expect_commits(cluster, 3000);
    EXPECT(!cluster_storage_full(cluster, r.a), "the leader rejects writes");
}

static void the_last_states_are_kept(struct cluster *cluster, struct roles r)
{
    (void)r;
    for (unsigned i = 0; i < cluster_size(cluster); i++) {
        repairs_damage_state(cluster, i);
        cluster_set_free_disk(cluster, i, REPAIRS_LOW_DISK_BYTES);
    }
    expect_no_leader(cluster);
}

static void one_intact_state_heals_all(struct cluster *cluster, struct roles r)
{
    repairs_damage_state(cluster, r.b);
    repairs_damage_state(cluster, r.c);
    cluster_run(cluster, 8000);
    expect_all_whole(cluster);
}

/* --- Forks --- */

/* After a transfer, a has old entries that were never committed, at an index that b has settled. */
static void uncommitted_entries_are_no_history(struct cluster *cluster, struct roles r)
{
    cluster_isolate(cluster, r.a);
    for (unsigned i = 0; i < 100; i++) {
        clients_put(&cluster->nodes[r.a], 24);
        node_turn(&cluster->nodes[r.a]);
        cluster_run(cluster, 1);
    }
    for (unsigned ms = 0; ms < ELECTION_MS && cluster->nodes[r.b].executor.durable.term <=
                                                  cluster->nodes[r.a].executor.durable.term;
         ms++) {
        cluster_run(cluster, 1);
    }
    cluster_isolate(cluster, r.b);
    cluster_run(cluster, 5000);
    cluster_crash(cluster, r.a);
    EXPECT(executor_receive(&cluster->nodes[r.a], &cluster->nodes[r.c], 1), "there is no donor");
    cluster_restart(cluster, r.a);
    cluster_cut(cluster, r.a, r.b, false);
    cluster_cut(cluster, r.b, r.a, false);
    cluster_run(cluster, ELECTION_MS);
    cluster_heal(cluster);
    expect_all_whole(cluster);
}

static void elect(struct cluster *cluster, struct roles r, unsigned n_elections)
{
    for (unsigned i = 0; i < n_elections; i++) {
        (void)cluster_hand_over(cluster, i % 2 == 0 ? r.b : r.a); /* Most of them succeed. */
        cluster_run(cluster, 500);
    }
}

/* b and c return to their copies; a is the only node with what came after. */
static void revert_two(struct cluster *cluster, struct roles r, unsigned n_elections)
{
    damage_take_copy(cluster, r.b);
    damage_take_copy(cluster, r.c);
    cluster_run(cluster, ELECTION_MS);
    elect(cluster, r, n_elections);
    repairs_revert_majority(cluster, 1U << r.b | 1U << r.c);
    cluster_restart(cluster, r.b);
    cluster_restart(cluster, r.c);
}

/* The new leader has committed nothing yet, so only its entries show the fork. */
static void entries_of_another_history_are_dropped(struct cluster *cluster, struct roles r)
{
    revert_two(cluster, r, 0);
    cluster_slow_disk(cluster, r.b, 900);
    cluster_slow_disk(cluster, r.c, 900);
    for (unsigned ms = 0; ms < ELECTION_MS && cluster_leader(cluster) < 0; ms++) {
        cluster_run(cluster, 1);
    }
    cluster_restart(cluster, r.a);
    cluster_run(cluster, 500);
    cluster_slow_disk(cluster, r.b, 0);
    cluster_slow_disk(cluster, r.c, 0);
    cluster_run(cluster, HEALED_MS);
    expect_commits(cluster, 3000);
}

/* The majority's clocks are behind, so the minority has the higher term. */
static void the_minority_stops_and_leaves_no_doubt(struct cluster *cluster, struct roles r)
{
    revert_two(cluster, r, 4);
    cluster_jump_clock(cluster, r.b, -(int64_t)WALL_EPOCH_MS);
    cluster_jump_clock(cluster, r.c, -(int64_t)WALL_EPOCH_MS);
    cluster_run(cluster, ELECTION_MS);
    cluster_restart(cluster, r.a);
    expect_commits(cluster, 3000);
    EXPECT(repairs_has_diverged(cluster, r.a), "the node with the other history runs on");
    EXPECT(!repairs_has_stopped(cluster, r.b) && !repairs_has_stopped(cluster, r.c),
           "the majority stops");
}

/* --- Forks in which both histories begin with a cold start --- */

static void start_majority(struct cluster *cluster, struct roles r, unsigned stopped_ms)
{
    cluster_crash(cluster, r.b);
    cluster_crash(cluster, r.c);
    cluster_run(cluster, stopped_ms);
    cluster_restart(cluster, r.b);
    cluster_restart(cluster, r.c);
}

/* The stopped cluster is copied, and runs for @third_ms. Then b and c return to their copies, and
 * run for @majority_ms. Afterwards no client writes. */
static void fork_cold(struct cluster *cluster, struct roles r, unsigned third_ms,
                      unsigned majority_ms)
{
    for (unsigned i = 0; i < cluster_size(cluster); i++) {
        cluster_crash(cluster, i);
        damage_take_copy(cluster, i);
    }
    start_majority(cluster, r, STOPPED_MS);
    cluster_restart(cluster, r.a);
    cluster_run(cluster, third_ms);
    elect(cluster, r, r.n_elections);
    repairs_revert_majority(cluster, 1U << r.b | 1U << r.c);
    start_majority(cluster, r, STOPPED_MS);
    cluster_run(cluster, majority_ms);
    cluster_quiet(cluster, true);
    cluster_run(cluster, ELECTION_MS);
}

static void expect_both_histories_kept(struct cluster *cluster, struct roles r)
{
    const uint64_t end = repairs_log_end(cluster, r.a);
    const uint64_t transfers = cluster->counts.transfers;

    repairs_expect_kept(cluster, r.b);
    repairs_expect_kept(cluster, r.c);
    cluster_restart(cluster, r.a);
    cluster_run(cluster, 5000);
    EXPECT(repairs_has_diverged(cluster, r.a), "the node with the other history runs on");
    EXPECT(repairs_log_end(cluster, r.a) == end, "the log with the other history has changed");
    EXPECT(cluster->counts.transfers == transfers, "a state is replaced by another history's");
    EXPECT(cluster_leader(cluster) >= 0, "the majority stops");
}

static void expect_cut_beyond(struct cluster *cluster, unsigned longer, unsigned shorter)
{
    EXPECT(cluster->nodes[longer].disk.start > repairs_log_end(cluster, shorter),
           "the case has not cut the longer log far enough");
}

static void the_third_history_is_longer(struct cluster *cluster, struct roles r)
{
    fork_cold(cluster, r, LONG_HISTORY_MS, SHORT_HISTORY_MS);
    expect_both_histories_kept(cluster, r);
}

static void the_third_history_is_shorter(struct cluster *cluster, struct roles r)
{
    fork_cold(cluster, r, SHORT_HISTORY_MS, LONG_HISTORY_MS);
    expect_both_histories_kept(cluster, r);
}

static void the_third_log_is_cut(struct cluster *cluster, struct roles r)
{
    fork_cold(cluster, r, LONG_HISTORY_MS, SHORT_HISTORY_MS);
    expect_cut_beyond(cluster, r.a, r.b);
    expect_both_histories_kept(cluster, r);
}

static void the_majority_s_logs_are_cut(struct cluster *cluster, struct roles r)
{
    fork_cold(cluster, r, SHORT_HISTORY_MS, LONG_HISTORY_MS);
    expect_cut_beyond(cluster, r.b, r.a);
    expect_both_histories_kept(cluster, r);
}

static void the_majority_restarts_after_the_cut(struct cluster *cluster, struct roles r)
{
    fork_cold(cluster, r, SHORT_HISTORY_MS, LONG_HISTORY_MS);
    expect_cut_beyond(cluster, r.b, r.a);
    start_majority(cluster, r, STOPPED_MS);
    cluster_run(cluster, ELECTION_MS);
    expect_both_histories_kept(cluster, r);
}

/* That is more terms than the others remember. */
static void a_healthy_node_returns_after_300_terms(struct cluster *cluster, struct roles r)
{
    const uint64_t elections = cluster->counts.elections + 300;

    cluster_crash(cluster, r.c);
    for (unsigned i = 0; i < 1000 && cluster->counts.elections < elections; i++) {
        (void)cluster_hand_over(cluster, cluster_leader(cluster) == (int)r.a ? r.b : r.a);
        cluster_run(cluster, 100);
    }
    EXPECT(cluster->counts.elections >= elections, "too few handovers have succeeded");
    expect_cut_beyond(cluster, r.a, r.c);
    cluster_restart(cluster, r.c);
    expect_all_whole(cluster);
    EXPECT(cluster->counts.transfers > 0 && !cluster_needs_state(cluster, r.c), "it gets no state");
}

/* --- Succession --- */

/* The term and the vote are written on the loop, so a slow disk pauses the candidate. The other
 * voter's turn comes meanwhile. */
static void a_slow_election_begins_one_term(struct cluster *cluster, struct roles r)
{
    const unsigned first = cluster->nodes[r.b].id < cluster->nodes[r.c].id ? r.b : r.c;
    const uint64_t term = cluster_term(cluster, r.a);

    cluster_quiet(cluster, true); /* The logs become equal. */
    cluster_run(cluster, ELECTION_MS);
    cluster_crash(cluster, r.a);
    for (unsigned ms = 0; ms < ELECTION_MS && cluster_term(cluster, first) == term; ms++) {
        cluster_run(cluster, 1);
    }
    cluster_pause(cluster, first, 80);
    cluster_run(cluster, ELECTION_MS);
    EXPECT(cluster_leader(cluster) == (int)first && cluster_term(cluster, first) == term + 1,
           "a voter deposes the leader that it has elected");
}

static const struct {
    const char *name;
    void (*run)(struct cluster *cluster, struct roles r);
    unsigned n_nodes;
    bool has_checkpoints;
    unsigned n_elections;
} cases[REPAIR_CASES] = {
#define CASE_WITH(function, nodes, checkpoints, elections)                                         \
    {                                                                                              \
        .name = #function, .run = (function), .n_nodes = (nodes),                                  \
        .has_checkpoints = (checkpoints), .n_elections = (elections)                               \
    }
#define CASE(function, nodes, checkpoints) CASE_WITH(function, nodes, checkpoints, 0)
#define FORK_CASES(function, checkpoints)                                                          \
    CASE(function, 3, checkpoints), CASE_WITH(function, 3, checkpoints, 4)
    CASE(a_voter_in_doubt_waits_for_the_other_copy, 3, false),
    CASE(a_voter_under_repair_is_absent, 3, false),
    CASE(doubt_lasts_until_the_log_is_stored, 3, false),
    CASE(a_half_filled_log_does_not_vote, 3, false),
    CASE(a_node_without_its_term_stays_out, 3, false),
    CASE(a_donor_postpones_its_damage, 3, true),
    CASE(two_donors_take_turns, 3, true),
    CASE(two_donors_heal_from_the_third, 3, true),
    CASE(a_waiting_node_s_disk_blocks_no_write, 3, true),
    CASE(the_last_states_are_kept, 3, true),
    CASE(one_intact_state_heals_all, 3, true),
    CASE(uncommitted_entries_are_no_history, 5, true),
    CASE(entries_of_another_history_are_dropped, 3, false),
    CASE(the_minority_stops_and_leaves_no_doubt, 3, false),
    FORK_CASES(the_third_history_is_longer, false),
    FORK_CASES(the_third_history_is_shorter, false),
    FORK_CASES(the_third_log_is_cut, true),
    FORK_CASES(the_majority_s_logs_are_cut, true),
    FORK_CASES(the_majority_restarts_after_the_cut, true),
    CASE(a_healthy_node_returns_after_300_terms, 3, true),
    CASE(a_slow_election_begins_one_term, 3, false),
};

bool repair_cases_run(struct run *run, uint64_t number)
{
    const unsigned i = (unsigned)(number % REPAIR_CASES);
    const unsigned n = cases[i].n_nodes;
    const struct cluster_options options = repair_cases_options(n, cases[i].has_checkpoints);
    struct sim *sim = sim_open(run->seed);
    struct cluster *cluster;
    int leader;

    sim_set_trace(sim, run->trace, run->with_notes);
    sim_trace(sim, "case %s", cases[i].name);
    cluster = cluster_open(sim, &options);
    cluster_calm(cluster);
    cluster_run(cluster, 4000);
    leader = cluster_leader(cluster);
    EXPECT(leader >= 0, "no node leads");
    if (leader >= 0) {
        const unsigned a = (unsigned)leader;

        cases[i].run(cluster, (struct roles){.a = a,
                                             .b = (a + 1) % n,
                                             .c = (a + 2) % n,
                                             .n_elections = cases[i].n_elections});
    }
    cluster_quiet(cluster, true);
    cluster_run(cluster, 2000);
    repairs_check_end(cluster);
    run_finish(run, sim, cluster);
    return run->failed_ms == 0;
}
