/* Measures latency, lag and replication traffic of a simulated cluster, on the virtual clock. */
#ifndef HOLDFAST_TESTS_SIM_METER_H
#define HOLDFAST_TESTS_SIM_METER_H

#include "tests/sim/cluster.h"

struct raft_message;

struct latencies {
    uint64_t n; /* Requests that succeeded. */
    uint64_t n_failed;
    uint64_t total_ms;
    uint64_t longest_ms;
};

struct node_meter {
    struct latencies writes;
    struct latencies reads;
    uint64_t lag_ms;         /* The longest that it lacked an entry that another had executed. */
    uint64_t new_bytes;      /* Of entries that a leader sent to it for the first time. */
    uint64_t repeated_bytes; /* Of entries that the same leader had sent before. */
};

struct meter {
    struct node_meter nodes[MAX_NODES];
    uint64_t pause_ms; /* The longest time in which no new write was acknowledged. */
    uint64_t n_terms;  /* That began, whether or not they had a leader. */
    /* Private. */
    uint64_t first_term;
    uint64_t started_ms;
    uint64_t acknowledged_ms;
};

/* Discard the figures so far. */
void meter_start(struct cluster *cluster);
/* The figures since meter_start(); valid until the cluster runs again. */
const struct meter *meter_read(struct cluster *cluster);
/* Infinite if no request succeeded. */
double meter_mean_ms(const struct latencies *latencies);
/* How often each byte of an entry was sent to the node, on average. */
double meter_copies(const struct node_meter *node);

/* The cluster reports these events. */
void meter_note_write(struct cluster *cluster, unsigned node, uint64_t sent_ms, bool succeeded);
void meter_note_read(struct cluster *cluster, unsigned node, uint64_t sent_ms, bool succeeded);
void meter_note_lag(struct cluster *cluster, unsigned node, uint64_t lacked_index);
void meter_note_message(struct cluster *cluster, unsigned to, const struct raft_message *message);

#endif
