/* A cluster that clients write on all the time, for tests of what happens to it meanwhile. Main
 * thread only: what is wrong ends the test that runs. */
#ifndef HOLDFAST_TESTS_UNDER_LOAD_H
#define HOLDFAST_TESTS_UNDER_LOAD_H

#include "tests/lib/cluster/cluster.h"
#include "tests/lib/load/writers.h"

struct under_load {
    struct cluster cluster;
    struct writers writers;
    unsigned leader; /* When it began. */
    bool writing;
    bool passed; /* Set at the end of a test: nothing needs to be looked into. */
};

/* Three nodes that are ready, and writers; @preload as in struct cluster. */
struct under_load *under_load_open(const char *preload);
/* The same in two steps: names and ports, and writers when the nodes are ready. */
struct under_load *under_load_prepare(void);
void under_load_begin(struct under_load *load);
void under_load_close(struct under_load *load);

/* cmocka's setup and teardown: *state is the load, without a preload. */
int under_load_setup(void **state);
int under_load_teardown(void **state);

/* Writes are acknowledged, as many as it takes to be sure. */
void under_load_goes_on(struct under_load *load);

/* Stop a node as an operator does, with SIGTERM. */
void under_load_stop_node(struct under_load *load, unsigned node);

/* Install another program on a node: stop it, start @daemon on its data (NULL: the one that
 * HOLDFASTD names), and wait until it is ready. Writes go on. */
void under_load_install(struct under_load *load, unsigned node, const char *daemon);

/* Stop the writers: on every node everything that was acknowledged is there once, and the states
 * are equal. */
void under_load_verify(struct under_load *load);

#endif
