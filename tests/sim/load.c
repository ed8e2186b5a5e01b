#include "tests/sim/load.h"

#include "base/core/memory.h"
#include "tests/sim/cluster_private.h"

struct load_event {
    struct node *node;
    struct load load;
};

static void on_millisecond(void *data);

static void schedule(struct node *node, const struct load *load)
{
    struct sim *sim = node->cluster->sim;
    struct load_event *event = memory_new(sizeof *event);

    *event = (struct load_event){.node = node, .load = *load};
    sim_at(sim, sim_now_ms(sim) + 1, &node->cluster->load_owners[node->number], on_millisecond,
           event);
}

static uint64_t count_due(unsigned per_s, uint64_t now_ms)
{
    return now_ms * per_s / 1000 - (now_ms - 1) * per_s / 1000;
}

static void on_millisecond(void *data)
{
    const struct load_event *event = data;
    const struct load *load = &event->load;
    struct node *node = event->node;
    uint64_t now_ms = sim_now_ms(node->cluster->sim);
    uint64_t n_reads = count_due(load->reads_per_s, now_ms);
    uint64_t n_writes = count_due(load->writes_per_s, now_ms);

    schedule(node, load);
    if (node->n_out < load->n_writers) {
        n_writes += load->n_writers - node->n_out;
    }
    if (!node->is_alive || node->owner.paused_ms > now_ms || n_reads + n_writes == 0) {
        return;
    }
    for (; n_writes > 0; n_writes--) {
        clients_put(node, load->value_bytes);
    }
    for (; n_reads > 0; n_reads--) {
        clients_read(node);
    }
    node_turn(node);
}

void load_set(struct cluster *cluster, unsigned node, const struct load *load)
{
    cluster->load_owners[node].epoch++;
    if (load != NULL) {
        schedule(&cluster->nodes[node], load);
    }
}

void load_write(struct cluster *cluster, unsigned node, size_t value_bytes)
{
    if (cluster_is_alive(cluster, node)) {
        clients_put(&cluster->nodes[node], value_bytes);
        node_turn(&cluster->nodes[node]);
    }
}
