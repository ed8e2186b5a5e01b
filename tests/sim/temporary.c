/* Temporary members, as an autoscaler runs them: they start empty, join, and are stopped or killed
 * at any moment, while the other faults go on. At the end all are gone. */
#include <stdio.h>

#include "base/core/memory.h"
#include "tests/sim/cluster_private.h"

#define SLOTS    3U
#define LOOK_MS  50U
#define LEAVE_MS 2000U /* As in raft/node/node.c. */

#define REMOVAL_MS       1000U  /* For the command and the configurations without them. */
#define STEADY_LEADER_MS 60000U /* Within this time, some leader stays for long enough. */

bool temporary_is_slot(const struct cluster *cluster, unsigned slot)
{
    return cluster->options.has_temporary && slot + SLOTS >= cluster->options.n_nodes;
}

static void ask_to_join(struct node *node)
{
    struct cluster *cluster = node->cluster;
    struct member_change change = {.kind = MEMBER_CHANGE_ADD, .wanted = MEMBER_TEMPORARY};
    unsigned via = sim_between(cluster->sim, 0, cluster->options.n_nodes - SLOTS - 1);

    if (cluster->nodes[via].is_alive && cluster_answer(cluster, node->number) != STATUS_BUSY) {
        (void)snprintf(change.name, sizeof change.name, "s%u", node->number); /* Fits. */
        cluster_ask_change(cluster, via, &change);
    }
}

/* The next one comes at once, or when the leader has removed this one for its silence. */
static void end(struct node *node)
{
    struct sim *sim = node->cluster->sim;

    cluster_lose_disk(node->cluster, node->number);
    node->start_ms =
        sim_now_ms(sim) + sim_between(sim, 0, sim_once_in(sim, 2) ? 100 : 2 * SIM_SILENT_MS);
}

static void stop_or_kill(struct node *node)
{
    struct cluster *cluster = node->cluster;

    if (node->is_alive && sim_once_in(cluster->sim, 2)) {
        sim_trace(cluster->sim, "the temporary node %u is stopped", node->number);
        node->stopped_ms = sim_now_ms(cluster->sim);
        cluster_leave(cluster, node->number);
    } else {
        cluster->counts.killed++;
        end(node);
    }
}

static void look_at(struct node *node)
{
    struct cluster *cluster = node->cluster;
    uint64_t now_ms = sim_now_ms(cluster->sim);

    if (node->is_absent) {
        if (!churn_is_over(cluster) && now_ms >= node->start_ms) {
            ask_to_join(node);
        }
    } else if (node->stopped_ms != 0) {
        bool has_left = node->is_alive && agreement_has_left(node->agreement);

        cluster->counts.departed += has_left ? 1 : 0;
        if (has_left || !node->is_alive || now_ms - node->stopped_ms >= LEAVE_MS) {
            end(node);
        }
    } else if (churn_is_over(cluster) || sim_once_in(cluster->sim, 60)) {
        stop_or_kill(node);
    } else if (!churn_has_row(cluster, node->id)) {
        ask_to_join(node);
    }
}

static void on_look(void *data)
{
    struct cluster *cluster = *(struct cluster **)data;

    if (sim_is_closing(cluster->sim)) {
        return;
    }
    for (unsigned i = cluster->options.n_nodes - SLOTS; i < cluster->options.n_nodes; i++) {
        look_at(&cluster->nodes[i]);
    }
    temporary_open(cluster);
}

void temporary_open(struct cluster *cluster)
{
    struct cluster **event = memory_new(sizeof(struct cluster *));

    *event = cluster;
    sim_at(cluster->sim, sim_now_ms(cluster->sim) + LOOK_MS, NULL, on_look, event);
}

/* A temporary member in the configuration of @leader; 0: none. */
static uint64_t find_left(const struct cluster *cluster, unsigned leader)
{
    struct node_status status = {.n_members = 0};

    cluster_status(cluster, leader, &status);
    for (unsigned i = 0; i < status.n_members; i++) {
        if (status.members[i].is_temporary) {
            return status.members[i].id;
        }
    }
    return 0;
}

/* Each new leader first listens for SIM_SILENT_MS. Leaders change without faults too: a message
 * can take longer than the election timeout, and the leader of two voters then steps down. */
void cluster_wait_for_temporary(struct cluster *cluster)
{
    struct sim *sim = cluster->sim;
    uint64_t limit_ms = sim_now_ms(sim) + STEADY_LEADER_MS;

    while (cluster->options.has_temporary && !sim_has_failed(sim)) {
        int leader = cluster_leader(cluster);

        if (leader >= 0 &&
            (find_left(cluster, (unsigned)leader) == 0 ||
             sim_now_ms(sim) - cluster->nodes[leader].elected_ms >= SIM_SILENT_MS + REMOVAL_MS)) {
            return;
        }
        SIM_EXPECT(sim, sim_now_ms(sim) < limit_ms, "%s",
                   "no leader stays for long enough to remove the temporary members");
        cluster_run(cluster, 10);
    }
}

void temporary_check_gone(const struct cluster *cluster)
{
    int leader = cluster_leader(cluster);
    uint64_t id;

    if (!cluster->options.has_temporary || leader < 0) {
        return;
    }
    id = find_left(cluster, (unsigned)leader);
    SIM_EXPECT(cluster->sim, id == 0, "the temporary member %016llx is left behind",
               (unsigned long long)id);
}
