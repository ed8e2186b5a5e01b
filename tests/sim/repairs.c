#include "tests/sim/repairs.h"

#include <inttypes.h>
#include <string.h>
#include <xxhash.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "raft/repair/repair.h"
#include "tests/sim/cluster_private.h"
#include "tests/sim/damage.h"

#define LOOK_MS    100U
#define UNDRAIN_MS 1000U

uint64_t repairs_log_end(const struct cluster *cluster, unsigned node)
{
    const struct sim_disk *disk = &cluster->nodes[node].disk;

    return disk->start + disk->n_entries - 1;
}

/* --- The start --- */

static struct plan_facts gather(const struct node *node)
{
    const struct cluster *cluster = node->cluster;
    const struct directory *directory = &node->directory;

    return (struct plan_facts){
        .is_on = !cluster->options.is_repair_off,
        .is_damaged = directory->damaged_part != DATA_PART_NONE,
        .damaged_part = directory->damaged_part,
        .has_diverged = directory->has_diverged,
        .diverged_part = directory->diverged_part,
        .stage = directory->stage,
        .aside_part = directory->aside_part,
        .has_new_data = true,
        .is_member = true,
        .level = node->notes.level,
        .n_other_members = cluster->options.n_founders - 1,
        .n_voters = cluster->options.n_founders,
        .n_other_voters = cluster->options.n_founders - 1,
        .has_room = node->free_disk_bytes >= REPAIR_FREE_BYTES,
        .is_movable = true,
        .promised_term = node->disk.term,
        .state_term = node->executor.durable.term,
    };
}

static void set_state_aside(struct node *node)
{
    node->executor.durable = (struct executor_state){.applied = 0};
    node->executor.has_received = false;
    node->directory.has_hidden_damage = false;
    node->directory.has_diverged = false;
}

static void set_log_aside(struct node *node)
{
    const struct sim_disk kept = node->disk;

    SIM_EXPECT(node->cluster->sim, kept.term >= node->directory.lost_term,
               "node %u returns without the term %" PRIu64 " that it had promised", node->number,
               node->directory.lost_term);
    damage_store_doubt(node, "the log is damaged");
    node->notes.is_refilling = true;
    node->notes.voters.n = node->cluster->options.n_founders;
    memcpy(node->notes.voters.ids, node->cluster->founder_ids, sizeof node->cluster->founder_ids);
    node->executor.durable.stored = 0;
    node->directory.kept_index = 0;
    node->directory.terms.n = 0;
    sim_disk_close(&node->disk);
    sim_disk_init(&node->disk);
    node->disk.term = kept.term;
    node->disk.vote = kept.vote;
    node->disk.is_steady = kept.is_steady;
}

static void set_aside(struct node *node)
{
    struct directory *directory = &node->directory;
    const uint64_t end = repairs_log_end(node->cluster, node->number);

    sim_trace(node->cluster->sim, "node %u sets its %s aside", node->number,
              data_part_name(directory->damaged_part));
    node->cluster->counts.repairs++;
    directory->stage = SET_ASIDE_WAITING;
    directory->aside_part = directory->damaged_part;
    directory->damaged_part = DATA_PART_NONE;
    if (directory->aside_part == DATA_PART_STATE) {
        directory->aside_index = node->disk.has_snapshot ? node->disk.snapshot_index : 0;
        set_state_aside(node);
    } else {
        directory->aside_index =
            node->executor.durable.applied < end ? node->executor.durable.applied : end;
        set_log_aside(node);
    }
}

bool repairs_prepare(struct node *node)
{
    struct directory *directory = &node->directory;
    struct plan_facts facts = gather(node);
    const char *why_not = "it has diverged";

    node->has_postponed = false;
    if (plan_start(&facts, &why_not) == PLAN_SCRUB && directory->has_hidden_damage) {
        directory->damaged_part = DATA_PART_STATE;
        facts = gather(node);
    }
    if (plan_start(&facts, &why_not) == PLAN_SET_ASIDE) {
        set_aside(node);
    }
    if (repairs_has_stopped(node->cluster, node->number)) {
        sim_trace(node->cluster->sim, "node %u does not start, because %s", node->number, why_not);
        return false;
    }
    return true;
}

/* --- Exits --- */

bool repairs_mark_exit(struct node *node, enum node_exit why)
{
    if (why == NODE_EXIT_DAMAGED_STATE && node->has_postponed) {
        node->directory.damaged_part = DATA_PART_STATE;
        return true;
    }
    if (why == NODE_EXIT_DIVERGED || why == NODE_EXIT_DIFFERS) {
        node->cluster->counts.diverged++;
        node->directory.has_diverged = true;
        node->directory.diverged_part = why == NODE_EXIT_DIFFERS ? DATA_PART_STATE : DATA_PART_NONE;
        return node->cluster->has_forked;
    }
    return false;
}

/* --- While a node runs --- */

/* Does @node have what a part was good for, which reached @index? */
static bool has_copy(const struct node *node, enum data_part part, uint64_t index)
{
    const struct directory *directory = &node->directory;
    const bool is_state_intact =
        directory->damaged_part != DATA_PART_STATE && !directory->has_hidden_damage;

    if (node->id == 0) {
        return false;
    }
    if (part == DATA_PART_LOG && directory->damaged_part != DATA_PART_LOG &&
        repairs_log_end(node->cluster, node->number) >= index) {
        return true;
    }
    return is_state_intact && node->executor.durable.applied >= index;
}

static void delete_data(struct node *node)
{
    struct directory *directory = &node->directory;
    bool is_last = directory->aside_index != 0 && directory->stage == SET_ASIDE_WAITING;

    for (unsigned i = 0; i < MAX_NODES && is_last; i++) {
        is_last =
            !has_copy(&node->cluster->nodes[i], directory->aside_part, directory->aside_index);
    }
    SIM_EXPECT(node->cluster->sim, !is_last, "node %u deletes the last copy of a %s", node->number,
               data_part_name(directory->aside_part));
    directory->aside_index = 0;
}

static void clean_up(struct node *node, uint64_t now_ms)
{
    struct directory *directory = &node->directory;
    struct plan_progress progress = {
        .stage = directory->stage,
        .part = directory->aside_part,
        .is_arriving = node->executor.has_received,
        .needs_space = node->free_disk_bytes <= REPAIRS_LOW_DISK_BYTES,
        .is_due = now_ms >= directory->replaced_ms + REPAIRS_DAY_MS,
    };
    struct node_status status;

    agreement_status(node->agreement, now_ms, &status);
    progress.is_whole = status.causes == 0 && !status.trouble.is_in_doubt && !node->has_postponed;
    switch (plan_cleanup(&progress)) {
    case PLAN_NOTE_REPLACED:
        sim_trace(node->cluster->sim, "node %u is repaired", node->number);
        SIM_EXPECT(node->cluster->sim,
                   node->cluster->has_forked ||
                       has_copy(node, directory->aside_part, directory->aside_index) ||
                       directory->has_hidden_damage,
                   "node %u counts as repaired, but lacks index %" PRIu64, node->number,
                   directory->aside_index);
        directory->stage = SET_ASIDE_REPLACED;
        directory->replaced_ms = now_ms;
        break;
    case PLAN_DELETE_DATA:
        delete_data(node);
        break;
    case PLAN_REMOVE:
        directory->stage = SET_ASIDE_NONE;
        break;
    case PLAN_KEEP:
        break;
    }
}

/* A conflict stops Raft messages, so a false one is a fault even if no node exits for it. */
static void check_no_conflict(struct node *node)
{
    const struct cluster *cluster = node->cluster;

    for (unsigned i = 0; i < MAX_NODES && !cluster->has_forked; i++) {
        struct member_trouble trouble = {.has_diverged = false};

        if (cluster->nodes[i].id != 0) {
            condition_describe(agreement_condition(node->agreement), cluster->nodes[i].id,
                               &trouble);
        }
        SIM_EXPECT(cluster->sim, !trouble.has_diverged, "node %u sees another history in node %u",
                   node->number, i);
    }
}

void repairs_tick(struct node *node)
{
    const uint64_t now_ms = sim_now_ms(node->cluster->sim);

    if (now_ms < node->repairs_due_ms) {
        return;
    }
    node->repairs_due_ms = now_ms + LOOK_MS;
    check_no_conflict(node);
    if (node->directory.stage != SET_ASIDE_NONE) {
        clean_up(node, now_ms);
    }
    /* As in raft/node/watcher.c, a new process ends the drain of the last one. */
    if (node->cluster->options.has_repairs && !node->has_postponed &&
        now_ms >= node->undrained_ms + UNDRAIN_MS && churn_undrain(node)) {
        node->undrained_ms = now_ms;
    }
}

/* --- Faults --- */

static void find_damage(struct node *node, enum data_part part)
{
    const bool was_alive = node->is_alive;

    CHECK(node->cluster->options.has_repairs);
    if (!repairs_has_stopped(node->cluster, node->number)) {
        node->directory.damaged_part = part;
    }
    if (was_alive) {
        cluster_crash(node->cluster, node->number);
        cluster_restart(node->cluster, node->number);
    }
}

void repairs_damage_state(struct cluster *cluster, unsigned node)
{
    find_damage(&cluster->nodes[node], DATA_PART_STATE);
}

void repairs_damage_log(struct cluster *cluster, unsigned node)
{
    find_damage(&cluster->nodes[node], DATA_PART_LOG);
}

void repairs_lose_promise(struct cluster *cluster, unsigned number)
{
    struct node *node = &cluster->nodes[number];

    CHECK(!node->is_alive);
    node->directory.lost_term = node->disk.term;
    node->disk.term = 0;
    node->disk.vote = 0;
}

void repairs_hide_damage(struct cluster *cluster, unsigned node)
{
    cluster->nodes[node].directory.has_hidden_damage = true;
}

bool repairs_take_snapshot(struct cluster *cluster, unsigned number)
{
    struct node *node = &cluster->nodes[number];

    if (!node->directory.has_hidden_damage || !node->is_alive) {
        return !node->holds_snapshots;
    }
    if (!node->has_postponed) {
        sim_trace(cluster->sim, "a snapshot of node %u finds damage", number);
        if (sim_once_in(cluster->sim, 2)) { /* It has crashed the process. */
            cluster_crash(cluster, number);
            cluster_restart(cluster, number);
        }
        cluster->counts.postponed++;
        node->has_postponed = true;
        agreement_postpone_damage(node->agreement, "a page is damaged");
    }
    return false;
}

void repairs_hold_snapshots(struct cluster *cluster, unsigned node, bool holds)
{
    cluster->nodes[node].holds_snapshots = holds;
}

/* 0: the log does not have it. */
static uint64_t hash_entry(const struct node *node, uint64_t index)
{
    const struct sim_entry *entry;

    if (index < node->disk.start || index > repairs_log_end(node->cluster, node->number)) {
        return 0;
    }
    entry = &node->disk.entries[index - node->disk.start];
    return XXH3_64bits_withSeed(entry->bytes.data, entry->bytes.size, entry->term) | 1;
}

void repairs_expect_kept(struct cluster *cluster, unsigned number)
{
    struct node *node = &cluster->nodes[number];

    node->directory.kept_hash = hash_entry(node, node->executor.durable.applied);
    node->directory.kept_index =
        node->directory.kept_hash == 0 ? 0 : node->executor.durable.applied;
}

void repairs_revert_majority(struct cluster *cluster, unsigned mask)
{
    cluster->has_forked = true;
    for (unsigned i = 0; i < cluster_size(cluster); i++) {
        struct node *node = &cluster->nodes[i];

        cluster_crash(cluster, i);
        if ((mask >> i & 1) != 0) {
            damage_revert(cluster, i);
        } else if (node->directory.kept_index == 0) {
            repairs_expect_kept(cluster, i);
        }
    }
}

/* --- Looking --- */

bool repairs_has_stopped(const struct cluster *cluster, unsigned node)
{
    return cluster->nodes[node].directory.damaged_part != DATA_PART_NONE ||
           repairs_has_diverged(cluster, node);
}

bool repairs_has_diverged(const struct cluster *cluster, unsigned node)
{
    return cluster->nodes[node].directory.has_diverged;
}

bool repairs_is_waiting(const struct cluster *cluster, unsigned node)
{
    return cluster->nodes[node].directory.stage == SET_ASIDE_WAITING;
}

bool repairs_has_postponed(const struct cluster *cluster, unsigned node)
{
    return cluster->nodes[node].has_postponed;
}

void repairs_check_end(struct cluster *cluster)
{
    const int leader = cluster_leader(cluster);

    for (unsigned i = 0; i < cluster_size(cluster); i++) {
        const struct node *node = &cluster->nodes[i];
        const struct directory *directory = &node->directory;

        SIM_EXPECT(cluster->sim,
                   directory->kept_index == 0 ||
                       hash_entry(node, directory->kept_index) == directory->kept_hash,
                   "node %u has discarded index %" PRIu64 ", which it had executed", i,
                   directory->kept_index);
        if (leader >= 0 && node->is_alive && !cluster_needs_state(cluster, i)) {
            SIM_EXPECT(cluster->sim,
                       node->executor.now.hash[0] == cluster->nodes[leader].executor.now.hash[0],
                       "node %u runs with another history than the leader", i);
            SIM_EXPECT(cluster->sim, !damage_is_in_doubt(cluster, i), "node %u stays in doubt", i);
        }
    }
    if (leader >= 0 && !cluster->has_forked) {
        cluster_check_converged(cluster, cluster_highest(cluster));
    }
}
