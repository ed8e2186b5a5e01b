#include "tests/sim/pairs.h"

#include <string.h>

#include "tests/sim/cluster_private.h"
#include "tests/sim/damage.h"
#include "tests/sim/repair_cases.h"
#include "tests/sim/repairs.h"

#define STEP_MS     100U
#define COPY_MS     2000U
#define FIRST_MS    4000U /* The others have saved how far they saw a copied node. */
#define HEAL_MS     12000U
#define END_MS      27000U /* Later than a doubt without a leader lasts. */
#define ELECTION_MS 1500U
#define STEPS       (END_MS / STEP_MS)

enum kind {
    FOUND_STATE,
    HIDDEN_STATE,
    DAMAGED_LOG,
    REVERTED_MAJORITY,
    CRASH,
    PARTITION,
    POWER_CUT,
    FULL_DISK,
    COPIED_NODE,
};

static const char *const names[PAIR_KINDS] = {
    "a damaged state", "hidden damage", "a damaged log", "a reverted majority", "a crash",
    "a partition",     "a power cut",   "a full disk",   "a copied node"};

struct event {
    enum kind kind;
    unsigned node;
    unsigned mask; /* Of the nodes that are reverted, or in doubt after a power cut. */
    unsigned at_ms;
    unsigned until_ms;
};

struct plan {
    unsigned n_nodes;
    bool has_checkpoints;
    struct event events[2];
};

/* --- The plan, from a random stream of its own --- */

static void draw_event(struct sim *dice, const struct plan *plan, struct event *event)
{
    event->node = sim_between(dice, 0, plan->n_nodes - 1);
    event->until_ms = sim_once_in(dice, 2) && event->kind != REVERTED_MAJORITY
                          ? HEAL_MS
                          : event->at_ms + STEP_MS * sim_between(dice, 0, 30);
    for (unsigned i = 0; i < plan->n_nodes; i++) {
        const bool is_chosen =
            event->kind == REVERTED_MAJORITY ? i <= plan->n_nodes / 2 : sim_once_in(dice, 4);

        event->mask |= is_chosen ? 1U << (event->node + i) % plan->n_nodes : 0;
    }
}

static struct plan draw_plan(uint64_t seed)
{
    struct sim *dice = sim_open(~seed);
    struct plan plan = {
        .n_nodes = sim_once_in(dice, 3) ? 5 : 3,
        .events = {{.kind = (enum kind)(seed % PAIR_KINDS), .at_ms = FIRST_MS},
                   {.kind = (enum kind)(seed / PAIR_KINDS % PAIR_KINDS), .at_ms = FIRST_MS}},
    };

    plan.events[1].at_ms += STEP_MS * sim_between(dice, 0, sim_once_in(dice, 2) ? 3 : 30);
    draw_event(dice, &plan, &plan.events[0]);
    draw_event(dice, &plan, &plan.events[1]);
    /* Two copies are the majority of three, which is a kind of its own. */
    if (plan.events[0].kind == COPIED_NODE && plan.events[1].kind == COPIED_NODE) {
        plan.n_nodes = 5;
    }
    /* A fork is found only while the logs reach back to it. */
    plan.has_checkpoints = !sim_once_in(dice, 4) && plan.events[0].kind != REVERTED_MAJORITY &&
                           plan.events[1].kind != REVERTED_MAJORITY;
    sim_close(dice);
    return plan;
}

/* --- Faults --- */

static void restart(struct cluster *cluster, unsigned mask)
{
    for (unsigned i = 0; i < cluster_size(cluster); i++) {
        if ((mask >> i & 1) != 0) {
            cluster_restart(cluster, i);
        }
    }
}

/* A torn write was never acknowledged, so the plan can say which ones cause doubt, for both runs.
 */
static void cut_power(struct cluster *cluster, unsigned doubting)
{
    bool was_in_doubt[MAX_NODES] = {false};
    unsigned running = 0;

    for (unsigned i = 0; i < cluster_size(cluster); i++) {
        was_in_doubt[i] = damage_is_in_doubt(cluster, i);
        running |= cluster_is_alive(cluster, i) ? 1U << i : 0;
    }
    damage_cut_power(cluster);
    for (unsigned i = 0; i < cluster_size(cluster); i++) {
        if (!was_in_doubt[i]) {
            damage_store_doubt(&cluster->nodes[i],
                               (doubting >> i & 1) != 0 ? "the end of the log is bad" : NULL);
        }
    }
    restart(cluster, running);
}

static void begin(struct cluster *cluster, const struct event *event)
{
    sim_trace(cluster->sim, "fault: %s, node %u, mask %#x", names[event->kind], event->node,
              event->mask);
    switch (event->kind) {
    case FOUND_STATE:
        repairs_damage_state(cluster, event->node);
        break;
    case HIDDEN_STATE:
        repairs_hide_damage(cluster, event->node);
        break;
    case DAMAGED_LOG:
        repairs_damage_log(cluster, event->node);
        break;
    case REVERTED_MAJORITY:
        repairs_revert_majority(cluster, event->mask);
        restart(cluster, event->mask);
        break;
    case CRASH:
        cluster_crash(cluster, event->node);
        break;
    case PARTITION:
        cluster_isolate(cluster, event->node);
        break;
    case POWER_CUT:
        cut_power(cluster, event->mask);
        break;
    case FULL_DISK:
        cluster_set_free_disk(cluster, event->node, REPAIRS_LOW_DISK_BYTES);
        break;
    case COPIED_NODE:
        cluster_crash(cluster, event->node);
        damage_revert(cluster, event->node);
        cluster_restart(cluster, event->node);
        break;
    }
}

static void end(struct cluster *cluster, const struct event *event)
{
    if (event->kind == CRASH) {
        cluster_restart(cluster, event->node);
    } else if (event->kind == REVERTED_MAJORITY) {
        restart(cluster, ~event->mask);
    } else if (event->kind == PARTITION) {
        cluster_heal(cluster);
    } else if (event->kind == FULL_DISK) {
        cluster_set_free_disk(cluster, event->node, UINT64_MAX / 2);
    }
}

/* --- One of the two runs --- */

static void take_step(struct cluster *cluster, const struct plan *plan, unsigned at_ms)
{
    for (unsigned i = 0; i < plan->n_nodes && at_ms == COPY_MS; i++) {
        damage_take_copy(cluster, i);
    }
    for (unsigned i = 0; i < 2; i++) {
        if (at_ms == plan->events[i].at_ms) {
            begin(cluster, &plan->events[i]);
        }
        if (at_ms == plan->events[i].until_ms) {
            end(cluster, &plan->events[i]);
        }
    }
    cluster_run(cluster, STEP_MS);
}

/* An intact state exists after two faults, so a repair needs no more than a leader. */
static void check_repaired(struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster_size(cluster) && cluster_leader(cluster) >= 0; i++) {
        SIM_EXPECT(cluster->sim, !cluster_is_alive(cluster, i) || !cluster_needs_state(cluster, i),
                   "node %u gets no state", i);
        SIM_EXPECT(cluster->sim, !cluster_is_alive(cluster, i) || !repairs_is_waiting(cluster, i),
                   "the repair of node %u does not end", i);
    }
}

/* @acknowledged gets the number of acknowledged writes before each step, and after the last. */
static void run_plan(struct run *run, const struct plan *plan, bool is_off,
                     uint64_t acknowledged[STEPS + 1])
{
    struct sim *sim = sim_open(run->seed);
    struct cluster_options options = repair_cases_options(plan->n_nodes, plan->has_checkpoints);
    struct cluster *cluster;

    sim_set_trace(sim, run->trace, run->with_notes);
    sim_trace(sim, "%u nodes, --repair %s", plan->n_nodes, is_off ? "off" : "on");
    options.is_repair_off = is_off;
    cluster = cluster_open(sim, &options);
    cluster_calm(cluster);
    for (unsigned step = 0; step < STEPS && !sim_has_failed(sim); step++) {
        take_step(cluster, plan, step * STEP_MS);
        acknowledged[step + 1] = cluster->counts.acknowledged;
    }
    cluster_quiet(cluster, true);
    cluster_run(cluster, 2000);
    check_repaired(cluster);
    repairs_check_end(cluster);
    run_finish(run, sim, cluster);
}

/* --- Both --- */

static bool is_calm(const struct plan *plan, unsigned from_ms)
{
    for (unsigned i = 0; i < 2; i++) {
        const struct event *event = &plan->events[i];

        if (event->at_ms - from_ms < ELECTION_MS || event->until_ms - from_ms < ELECTION_MS) {
            return false;
        }
    }
    return true;
}

bool pairs_run(struct run *run)
{
    const struct plan plan = draw_plan(run->seed);
    uint64_t off[STEPS + 1] = {0};
    uint64_t on[STEPS + 1] = {0};
    const unsigned span = ELECTION_MS / STEP_MS;

    run_plan(run, &plan, true, off);
    if (run->failed_ms == 0) {
        run_plan(run, &plan, false, on);
    }
    /* Answers that were under way at a fault can still arrive in the next step. */
    for (unsigned step = 0; step + span <= STEPS && run->failed_ms == 0; step++) {
        if (is_calm(&plan, step * STEP_MS) && off[step + 2] > off[step + 1] &&
            on[step + span] == on[step]) {
            run->failed_ms = (uint64_t)step * STEP_MS + 1;
            (void)snprintf(run->failure, sizeof run->failure,
                           "at %u ms: after %s and %s, only --repair off commits", step * STEP_MS,
                           names[plan.events[0].kind], names[plan.events[1].kind]); /* Fits. */
        }
    }
    return run->failed_ms == 0;
}
