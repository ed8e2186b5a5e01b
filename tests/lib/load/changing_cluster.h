/* A cluster whose members change while clients write on all of them, with room for seven nodes.
 * Main thread only: what is wrong fails the test. */
#ifndef HOLDFAST_TESTS_CHANGING_CLUSTER_H
#define HOLDFAST_TESTS_CHANGING_CLUSTER_H

#include "tests/lib/load/registers.h"
#include "tests/lib/load/writers.h"

struct changing_cluster {
    struct cluster cluster;
    bool passed; /* Set at the end of a test: its files are removed. */
    /* Private. */
    struct writers writers;
    struct registers registers;
    char founders[128];
    bool writing;
};

/* The first @n_founders nodes will form the cluster, and the others are absent. The strings are the
 * values of the flags with these names. Nothing runs yet. */
struct changing_cluster *changing_open(unsigned n_founders, const char *target_voters,
                                       const char *replace_dead_after);

/* For cmocka: finish a setup by starting the founders; a whole setup with three; the teardown. */
int changing_start(void **state, struct changing_cluster *f);
int changing_setup(void **state);
int changing_teardown(void **state);

unsigned changing_leader(struct changing_cluster *f);

/* Wait until another node leads, and no longer counts on the member @silent. */
void changing_await_missed(struct changing_cluster *f, unsigned silent);

/* Start the clients; wait until more of their writes are acknowledged. */
void changing_write(struct changing_cluster *f);
void changing_await_writes(struct changing_cluster *f);

/* Writes continue while the node is down. */
void changing_kill_and_restart(struct changing_cluster *f, unsigned node);

/* Stop the clients. Every member has each acknowledged write once, and the history is linearizable.
 */
void changing_verify(struct changing_cluster *f);

#endif
