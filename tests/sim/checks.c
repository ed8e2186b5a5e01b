/* What must hold of everything that the nodes of one cluster execute. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "raft/agreement/agreement_private.h"
#include "raft/protocols/cluster_time.h"
#include "storage/schema/command.h"
#include "storage/schema/entry.h"
#include "tests/sim/cluster_private.h"

/* A wrong minority of the clocks moves cluster time by less. */
#define TIME_AHEAD_MS 1000u
/* The most that can pass between two entries without a step, in the longest run. */
#define TIME_IDLE_MS 600000u
/* What is committed is executed by then, when all is well. */
#define EXECUTED_MS 200u

struct slot *checks_slot(struct cluster *cluster, uint64_t index)
{
    if (index >= cluster->n_slots) {
        size_t n = (size_t)index * 2 + 64;

        cluster->slots = memory_resize(cluster->slots, n * sizeof *cluster->slots);
        memset(cluster->slots + cluster->n_slots, 0,
               (n - cluster->n_slots) * sizeof *cluster->slots);
        cluster->n_slots = n;
    }
    return &cluster->slots[index];
}

bool checks_entry(struct node *node, uint64_t index, uint64_t hash)
{
    struct slot *slot = checks_slot(node->cluster, index);

    if (node->cluster->has_forked) {
        return false;
    }
    SIM_EXPECT(node->cluster->sim, slot->entry_hash == 0 || slot->entry_hash == hash,
               "node %u executes something else than others at index %" PRIu64, node->number,
               index);
    if (slot->entry_hash != 0) {
        meter_note_lag(node->cluster, node->number, index);
        return false;
    }
    slot->executed_ms = sim_now_ms(node->cluster->sim);
    slot->entry_hash = hash;
    return true;
}

void checks_time(struct node *node, uint64_t index, uint64_t time_ms)
{
    struct cluster *cluster = node->cluster;
    uint64_t true_ms = cluster_true_ms(cluster);

    SIM_EXPECT(cluster->sim, time_ms >= cluster->last_time_ms, "time goes back at index %" PRIu64,
               index);
    SIM_EXPECT(cluster->sim,
               cluster->clocks.are_arbitrary ||
                   time_ms <= true_ms + cluster->clocks.ahead_ms + TIME_AHEAD_MS,
               "the cluster's time is %" PRIu64 " ms ahead at index %" PRIu64, time_ms - true_ms,
               index);
    if (cluster->last_time_ms != 0 &&
        time_ms > cluster->last_time_ms + CLUSTER_TIME_MOST_STEP_MS + TIME_IDLE_MS) {
        SIM_EXPECT(cluster->sim, cluster->clocks.has_consent,
                   "time steps by more than 7 days without consent at index %" PRIu64, index);
        cluster->clocks.has_consent = false;
    }
    cluster->last_time_ms = time_ms;
    cluster->model.time_ms = time_ms;
}

/* One try of a request goes through the log once, and in the order that its client saw. */
static void check_op(struct cluster *cluster, struct op *op, uint64_t index)
{
    uint64_t position = ++cluster->next_position;

    SIM_EXPECT(cluster->sim, op->position == 0,
               "command %" PRIu64 " is executed twice, at indexes %" PRIu64 " and %" PRIu64,
               op->number, op->index, index);
    SIM_EXPECT(cluster->sim, op->fate != OP_REFUSED,
               "command %" PRIu64 " is executed, but its client was told that it never will be",
               op->number);
    SIM_EXPECT(cluster->sim, position > op->after_position,
               "command %" PRIu64 " comes before one that was acknowledged earlier", op->number);
    SIM_EXPECT(cluster->sim,
               !cluster->clocks.must_not_lag ||
                   cluster->last_time_ms + CLUSTER_TIME_LEAST_STEP_MS >= op->true_ms,
               "what command %" PRIu64 " writes would expire %" PRIu64 " ms early", op->number,
               op->true_ms - cluster->last_time_ms);
    SIM_EXPECT(cluster->sim, cluster->state_level >= FEATURE_LEVEL_BASE,
               "command %" PRIu64 " is executed at feature level %u, below the base", op->number,
               cluster->state_level);
    SIM_EXPECT(cluster->sim, cluster->state_level >= op->feature_level,
               "command %" PRIu64 " needs feature level %u, and is executed at %u", op->number,
               op->feature_level, cluster->state_level);
    cluster->counts.at_base += cluster->state_level == FEATURE_LEVEL_BASE ? 1 : 0;
    cluster->counts.above_base += cluster->state_level > FEATURE_LEVEL_BASE ? 1 : 0;
    op->position = position;
    op->index = index;
}

static void note_raise(struct cluster *cluster, unsigned level)
{
    SIM_EXPECT(cluster->sim, level >= FEATURE_LEVEL_BASE && level <= cluster->last_level,
               "an entry of feature level %u raises the cluster to %u", cluster->last_level, level);
    if (level > cluster->state_level) {
        sim_trace(cluster->sim, "the cluster rises to feature level %u", level);
        cluster->state_level = level;
        cluster->counts.raised++;
    }
}

void checks_command(struct cluster *cluster, uint64_t index, struct slice bytes,
                    struct slice result)
{
    struct command command;
    struct op *op;
    uint64_t number;

    CHECK(command_decode(bytes, &command, NULL) == STATUS_OK);
    SIM_EXPECT(cluster->sim, command_feature_level(&command) <= cluster->last_level,
               "a command of feature level %u is in an entry of level %u",
               command_feature_level(&command), cluster->last_level);
    if (cluster->chats != NULL && chats_executed(cluster, index, &command, result)) {
        command_close(&command);
        return;
    }
    number = model_op_number(&command);
    if (command.operations[0].kind == OPERATION_FEATURE_RAISE) {
        note_raise(cluster, command.operations[0].feature_level);
    } else if (model_is_of_members(&command.operations[0])) {
        for (uint32_t i = 0; i < command.n_operations; i++) {
            churn_command(cluster, index, &command.operations[i]);
        }
    } else if (cluster->workers != NULL && workers_executed(cluster, index, &command, result)) {
        /* It was checked. */
    } else if (number == UINT64_MAX) { /* Maintenance. */
        cluster->is_due = false;
        cluster->counts.maintained++;
    } else {
        CHECK(number < cluster->n_ops);
        op = cluster->ops[number];
        check_op(cluster, op, index);
        op->result_hash = model_result_hash(result);
        if (result.size > 0) {
            histories_executed(cluster, op, result);
            model_execute(&cluster->model, cluster->sim, op->request, &command,
                          (cluster->last_flags & ENTRY_FLAG_STORAGE_FULL) != 0, result);
        }
    }
    command_close(&command);
}

void checks_results(struct node *node, uint64_t index, uint64_t hash)
{
    struct slot *slot = checks_slot(node->cluster, index);

    SIM_EXPECT(node->cluster->sim,
               slot->results_hash == 0 || slot->results_hash == hash || node->cluster->has_forked,
               "node %u answers otherwise than others at index %" PRIu64, node->number, index);
    slot->results_hash = hash;
}

void checks_state(struct node *node, uint64_t index, const uint64_t hash[2])
{
    struct slot *slot = checks_slot(node->cluster, index);
    bool is_known = slot->state_hash[0] != 0 || slot->state_hash[1] != 0;

    node->cluster->counts.compared += is_known ? 1 : 0;
    SIM_EXPECT(node->cluster->sim,
               !is_known || (slot->state_hash[0] == hash[0] && slot->state_hash[1] == hash[1]),
               "node %u has another state than others at index %" PRIu64, node->number, index);
    memcpy(slot->state_hash, hash, sizeof slot->state_hash);
}

/* A sole voter leads without an election. */
static bool has_other_voters(const struct node *node)
{
    for (unsigned i = 0; i < node->led_configuration.n_members; i++) {
        const struct seam_member *member = &node->led_configuration.members[i];

        if (member->id != node->id && member->role == NODE_ROLE_VOTER) {
            return true;
        }
    }
    return false;
}

/* Whoever led a term: nobody else ever does. */
static void check_single_leader(struct node *node, uint64_t term)
{
    struct cluster *cluster = node->cluster;
    size_t n = cluster->n_terms;

    while (n > 0 && cluster->leaders[n - 1].term != term) {
        n--;
    }
    if (n == 0) {
        n = ++cluster->n_terms;
        cluster->leaders = memory_resize(cluster->leaders, n * sizeof *cluster->leaders);
        cluster->leaders[n - 1] =
            (struct term_leader){.term = term, .id = node->id, .booted_ms = node->booted_ms};
        SIM_EXPECT(cluster->sim, node->disk.vote == node->id || !has_other_voters(node),
                   "node %u leads without having stored its vote", node->number);
        cluster->counts.elections++;
        sim_trace(cluster->sim, "node %u leads term %" PRIu64, node->number, term);
    }
    SIM_EXPECT(cluster->sim, cluster->leaders[n - 1].id == node->id || cluster->has_forked,
               "two nodes lead term %" PRIu64, term);
    SIM_EXPECT(cluster->sim,
               cluster->leaders[n - 1].booted_ms == node->booted_ms || cluster->has_forked,
               "node %u leads term %" PRIu64 " again after a restart", node->number, term);
}

/* A leader decides on members and levels only from a table that includes all earlier leaders'
 * decisions, or it might contradict one (docs/internals/libraft.md, rule 10). */
static void check_decision(const struct node *node, const struct seam_view *view)
{
    const struct agreement *agreement = node->agreement;
    const uint64_t sequence = agreement->changes.sequence;

    if (!batch_has(&agreement->batch, sequence) ||
        batch_find(&agreement->batch, sequence)->term != view->term) {
        return;
    }
    SIM_EXPECT(node->cluster->sim, agreement->table.applied_index >= view->barrier_index,
               "node %u proposes a change with the member table of index %" PRIu64
               ", but earlier terms end at %" PRIu64,
               node->number, agreement->table.applied_index, view->barrier_index);
}

void checks_view(struct node *node, const struct seam_view *view)
{
    struct cluster *cluster = node->cluster;

    SIM_EXPECT(cluster->sim, view->commit_index >= node->commit_index,
               "node %u: committed goes back from %" PRIu64 " to %" PRIu64, node->number,
               node->commit_index, view->commit_index);
    node->commit_index = view->commit_index;
    SIM_EXPECT(cluster->sim, view->state == SEAM_UNAVAILABLE || view->term == node->disk.term,
               "node %u is in term %" PRIu64 ", which it has not stored", node->number, view->term);
    if (view->state == SEAM_LEADER && view->term != node->led_term) {
        node->elected_ms = sim_now_ms(cluster->sim);
    }
    node->led_term = view->state == SEAM_LEADER ? view->term : 0;
    if (view->state != SEAM_LEADER) {
        return;
    }
    seam_configuration(node->seam, &node->led_configuration);
    node->led_index =
        view->own_index > view->configuration_index ? view->own_index : view->configuration_index;
    SIM_EXPECT(cluster->sim, !view->needs_state, "node %u leads without its state", node->number);
    check_single_leader(node, view->term);
    check_decision(node, view);
}

void checks_readiness(const struct node *node)
{
    const struct cluster *cluster = node->cluster;
    const unsigned level = cluster_feature_level(cluster, node->number);

    SIM_EXPECT(cluster->sim,
               !node->agreement->has_caught_up || level >= FEATURE_LEVEL_BASE || node->holds_level,
               "node %u is ready at feature level %u", node->number, level);
}

/* What another leader's entries replace was never committed, and a state that was told of it as
 * stored would take the shorter log for a lost one. */
void checks_cut(void *data, uint64_t index)
{
    struct node *node = data;

    node->cluster->counts.cuts++;
    SIM_EXPECT(node->cluster->sim, index > node->commit_index,
               "node %u cuts its log off at %" PRIu64 ", but %" PRIu64 " is committed",
               node->number, index, node->commit_index);
    SIM_EXPECT(node->cluster->sim, index > node->executor.now.stored,
               "node %u cuts its log off at %" PRIu64 ", but its state was told that %" PRIu64
               " is stored for good",
               node->number, index, node->executor.now.stored);
}

/* Whose machine was wiped since may have had it. */
static bool has_stored(struct cluster *cluster, uint64_t id, uint64_t index)
{
    const struct node *node = node_of(cluster, id);

    return node == NULL || node->is_lost || node->disk.start + node->disk.n_entries > index;
}

static bool is_voter_in(const struct raft_configuration *configuration, uint64_t id)
{
    for (unsigned i = 0; i < configuration->n; i++) {
        if (configuration->servers[i].id == id) {
            return configuration->servers[i].role == RAFT_VOTER;
        }
    }
    return false;
}

/* Does @next have the same voters as the last configuration? */
static bool keeps_voters(const struct node *node, const struct raft_configuration *next)
{
    const struct seam_configuration *last = &node->led_configuration;
    unsigned n_last = 0;
    unsigned n_next = 0;

    for (unsigned i = 0; i < last->n_members; i++) {
        if (last->members[i].role == NODE_ROLE_VOTER) {
            if (!is_voter_in(next, last->members[i].id)) {
                return false;
            }
            n_last++;
        }
    }
    for (unsigned i = 0; i < next->n; i++) {
        n_next += next->servers[i].role == RAFT_VOTER ? 1 : 0;
    }
    return n_next == n_last;
}

/* A leader changes the voters only when each of the new ones has the last configuration, and
 * something of the leader's term; if an operator insists, when a majority of them has. Else those
 * who elect the next leader may not be those who decide what it needs
 * (docs/internals/libraft.md, rule 10).
 */
void checks_configuration(struct node *node, const struct raft_configuration *configuration)
{
    struct cluster *cluster = node->cluster;
    unsigned n_voters = 0;
    unsigned n_stored = 0;
    bool needs_all;
    bool is_same;

    for (unsigned i = 0; i < configuration->n; i++) {
        const struct raft_server *server = &configuration->servers[i];

        if (server->role == RAFT_VOTER) {
            SIM_EXPECT(cluster->sim, !churn_is_temporary(cluster, server->id),
                       "node %u gives a temporary member a vote", node->number);
            n_voters++;
            n_stored += has_stored(cluster, server->id, node->led_index) ? 1 : 0;
        }
    }
    cluster->counts.configurations++;
    /* A majority is enough for a step that leaves the voters as they are. */
    is_same = keeps_voters(node, configuration);
    cluster->counts.by_majority += is_same && n_stored < n_voters ? 1 : 0;
    needs_all = !is_same && !churn_is_forced(cluster);
    SIM_EXPECT(cluster->sim, n_stored > n_voters / 2 && (n_stored == n_voters || !needs_all),
               "node %u changes the voters, but %u of %u lack index %" PRIu64, node->number,
               n_voters - n_stored, n_voters, node->led_index);
}

/* --- At the end --- */

/* The log is cut behind snapshots: twice the threshold stays, or 16 entries, and what came since:
 * five thresholds at most, if a node got state meanwhile. */
static void check_log_size(const struct node *node)
{
    uint64_t limit = 7 * node->cluster->options.snapshot_threshold_bytes +
                     16 * node->cluster->limits.entry_bytes;
    uint64_t bytes = sim_disk_bytes(&node->disk);

    SIM_EXPECT(node->cluster->sim, bytes <= limit, "node %u keeps a log of %" PRIu64 " bytes",
               node->number, bytes);
}

void cluster_check_converged(struct cluster *cluster, uint64_t index)
{
    uint64_t committed[MAX_NODES] = {0};
    struct seam_view view;

    churn_check_level(cluster);
    temporary_check_gone(cluster);
    for (unsigned i = 0; i < MAX_NODES; i++) {
        if (cluster->nodes[i].is_alive) {
            seam_view(cluster->nodes[i].seam, &view);
            committed[i] = view.commit_index;
        }
    }
    cluster_run(cluster, EXECUTED_MS); /* Something may have been committed just now. */
    for (unsigned i = 0; i < MAX_NODES; i++) {
        const struct node *node = &cluster->nodes[i];

        if (!node->is_alive || cluster_needs_state(cluster, i) ||
            !churn_gets_entries(cluster, node)) {
            continue;
        }
        SIM_EXPECT(cluster->sim,
                   node->executor.now.applied >= index || !cluster_is_voter(cluster, i),
                   "node %u has executed up to %" PRIu64 " of %" PRIu64, i,
                   node->executor.now.applied, index);
        SIM_EXPECT(cluster->sim, node->executor.now.applied >= committed[i],
                   "the state of node %u was told of %" PRIu64 " of %" PRIu64 " entries", i,
                   node->executor.now.applied, committed[i]);
        SIM_EXPECT(cluster->sim, node->n_out == 0, "node %u owes %u answers", i, node->n_out);
        check_log_size(node);
    }
    for (size_t i = 0; i < cluster->n_ops; i++) {
        const struct op *op = cluster->ops[i];

        SIM_EXPECT(cluster->sim, op->fate != OP_ACKNOWLEDGED || op->position != 0,
                   "command %zu was acknowledged and is lost", i);
    }
}

void checks_close(struct cluster *cluster)
{
    free(cluster->slots);
    free(cluster->leaders);
}
