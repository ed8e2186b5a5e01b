/* A steady load on a simulated node. Its requests are checked like those of the random clients. */
#ifndef HOLDFAST_TESTS_SIM_LOAD_H
#define HOLDFAST_TESTS_SIM_LOAD_H

#include "tests/sim/cluster.h"

struct load {
    unsigned writes_per_s; /* Sent at even intervals, whether or not the node responds. */
    unsigned reads_per_s;
    unsigned n_writers; /* Each sends its next write when the last one is answered. */
    size_t value_bytes;
};

/* Replace the load on @node; NULL stops it. It pauses while the node is dead. */
void load_set(struct cluster *cluster, unsigned node, const struct load *load);

/* Send a single write to @node, if it is alive. */
void load_write(struct cluster *cluster, unsigned node, size_t value_bytes);

#endif
