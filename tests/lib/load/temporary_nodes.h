/* A cluster under load with further nodes that are started with --temporary. */
#ifndef HOLDFAST_TESTS_TEMPORARY_NODES_H
#define HOLDFAST_TESTS_TEMPORARY_NODES_H

#include "tests/lib/load/under_load.h"

#define FIRST_TEMPORARY CLUSTER_NODES
#define N_TEMPORARY     3U
#define END_TEMPORARY   (FIRST_TEMPORARY + N_TEMPORARY)

/* Starts no node yet. The voters get @flag, which may be NULL. The writers do not use the temporary
 * nodes. The result is also stored in *@state, for under_load_teardown(). */
struct under_load *temporary_prepare(void **state, const char *flag);

/* Start the nodes from @first to before @end, and wait until they are ready standbys. */
void temporary_start(struct under_load *f, unsigned first, unsigned end);

/* Stop them at once with SIGTERM. Each must exit with status 0. */
void temporary_stop(struct under_load *f, unsigned first, unsigned end);

#endif
