#include "tests/sim/meter.h"

#include <math.h>

#include "tests/sim/cluster_private.h"

static void keep_maximum(uint64_t *maximum, uint64_t value)
{
    if (value > *maximum) {
        *maximum = value;
    }
}

static uint64_t highest_term(const struct cluster *cluster)
{
    uint64_t term = 0;

    for (unsigned i = 0; i < MAX_NODES; i++) {
        keep_maximum(&term, cluster->nodes[i].disk.term);
    }
    return term;
}

void meter_start(struct cluster *cluster)
{
    cluster->meter = (struct meter){.first_term = highest_term(cluster),
                                    .started_ms = sim_now_ms(cluster->sim),
                                    .acknowledged_ms = sim_now_ms(cluster->sim)};
}

const struct meter *meter_read(struct cluster *cluster)
{
    struct meter *meter = &cluster->meter;

    meter->n_terms = highest_term(cluster) - meter->first_term;
    keep_maximum(&meter->pause_ms, sim_now_ms(cluster->sim) - meter->acknowledged_ms);
    for (unsigned i = 0; i < MAX_NODES; i++) {
        if (cluster_applied(cluster, i) < cluster->highest_index) {
            meter_note_lag(cluster, i, cluster_applied(cluster, i) + 1);
        }
    }
    return meter;
}

double meter_mean_ms(const struct latencies *latencies)
{
    return latencies->n == 0 ? HUGE_VAL : (double)latencies->total_ms / (double)latencies->n;
}

double meter_copies(const struct node_meter *node)
{
    return node->repeated_bytes == 0 ? 1
                                     : 1 + (double)node->repeated_bytes / (double)node->new_bytes;
}

static void note_request(struct latencies *latencies, uint64_t took_ms, bool succeeded)
{
    if (!succeeded) {
        latencies->n_failed++;
        return;
    }
    latencies->n++;
    latencies->total_ms += took_ms;
    keep_maximum(&latencies->longest_ms, took_ms);
}

void meter_note_write(struct cluster *cluster, unsigned node, uint64_t sent_ms, bool succeeded)
{
    struct meter *meter = &cluster->meter;
    uint64_t now_ms = sim_now_ms(cluster->sim);

    note_request(&meter->nodes[node].writes, now_ms - sent_ms, succeeded);
    if (succeeded && sent_ms >= meter->started_ms) {
        keep_maximum(&meter->pause_ms, now_ms - meter->acknowledged_ms);
        meter->acknowledged_ms = now_ms;
    }
}

void meter_note_read(struct cluster *cluster, unsigned node, uint64_t sent_ms, bool succeeded)
{
    note_request(&cluster->meter.nodes[node].reads, sim_now_ms(cluster->sim) - sent_ms, succeeded);
}

void meter_note_lag(struct cluster *cluster, unsigned node, uint64_t lacked_index)
{
    keep_maximum(&cluster->meter.nodes[node].lag_ms,
                 sim_now_ms(cluster->sim) - checks_slot(cluster, lacked_index)->executed_ms);
}

void meter_note_message(struct cluster *cluster, unsigned to, const struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    struct node_meter *meter = &cluster->meter.nodes[to];

    if (message->type != RAFT_APPEND_ENTRIES) {
        return;
    }
    for (unsigned i = 0; i < append->n_entries; i++) {
        struct slot *slot = checks_slot(cluster, append->prev_log_index + 1 + i);

        if (slot->sent_term[to] == append->term) {
            meter->repeated_bytes += append->entries[i].buf.len;
        } else {
            meter->new_bytes += append->entries[i].buf.len;
        }
        slot->sent_term[to] = append->term;
    }
}
