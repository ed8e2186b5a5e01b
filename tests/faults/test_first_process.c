/* A node that is process 1, as in a container, ends on SIGTERM, although signals do nothing there
 * by default. Prints NOT RUN if this user cannot create a PID namespace. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/cluster.h"

#define NOT_RUN 77

static bool exists(void *data)
{
    return access(data, F_OK) == 0;
}

/* A name server that does not answer keeps the node from ending in the usual way. */
static void the_first_process_ends_during_a_lookup(void **state)
{
    static const char script[] =
        "unshare --pid --fork --kill-child \"$@\" & "
        "trap \"kill -TERM \\$(cat /proc/$!/task/$!/children)\" TERM; wait $!; wait $!";
    static const char *const launcher[] = {"/bin/sh", "-c", script, "sh", NULL};
    static struct cluster cluster;
    const char *resolver = getenv("HOLDFAST_SILENT_RESOLVER");
    struct cluster_node *node = &cluster.nodes[0];
    char asked[CLUSTER_MAX_PATH + 16];

    (void)state;
    assert_true(cluster_open(&cluster));
    cluster.preload = resolver == NULL ? "./tests/lib/faults/silent_resolver.so" : resolver;
    (void)snprintf(asked, sizeof asked, "%s/asked", cluster.directory);
    assert_int_equal(setenv("HOLDFAST_TEST_ASKED", asked, 1), 0);
    (void)snprintf(cluster.initial_cluster, sizeof cluster.initial_cluster,
                   "n1=127.0.0.1:%u,n9=n9.silent.invalid:7081", node->peer_port);
    memcpy(node->launcher, launcher, sizeof launcher);
    node->extra[0] = "--allow-insecure-peers";
    assert_true(cluster_start_node(&cluster, 0));
    assert_true(await_condition(exists, asked));

    assert_true(process_signal(&node->process, SIGTERM));
    assert_true(process_await(&node->process));
    assert_true(process_exited_with(&node->process, 0));
    cluster_close(&cluster, true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_first_process_ends_during_a_lookup)};

    process_limit_test(PROCESS_LIMIT_S);
    if (!process_run("/dev/null", "unshare --pid --fork true")) {
        print_message("*** NOT RUN: this user cannot create a PID namespace ***\n");
        return NOT_RUN;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
