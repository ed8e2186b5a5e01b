/* Clusters grow, shrink and replace their nodes while clients write on all of them and nodes are
 * killed: what was acknowledged is there, once and in order. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/member_changes.h"
#include "tests/lib/load/changing_cluster.h"

#define ASK_MS   test_rounds(200, 1500) /* For a request whose outcome does not matter. */
#define STILL_MS test_rounds(0, 1500)   /* A node stays stopped after the others noticed it. */

static int setup_one(void **state)
{
    return changing_start(state, changing_open(1, "5", "0"));
}

static int setup_three_that_elect_quickly(void **state)
{
    struct changing_cluster *f = changing_open(3, "3", "0");

    f->cluster.elects_quickly = true;
    return changing_start(state, f);
}

/* --- Growing and shrinking --- */

static void one_node_becomes_five_and_three_under_load(void **state)
{
    struct changing_cluster *f = *state;
    unsigned leader;
    unsigned i;

    changing_write(f);
    for (i = 1; i < 5; i++) {
        member_join(&f->cluster, i);
        member_wait_role(&f->cluster, i, "voter");
        changing_await_writes(f);
        if (i >= 2 && test_is_full()) {
            changing_kill_and_restart(f, changing_leader(f));
        }
    }
    leader = changing_leader(f); /* It is removed first, under load. */
    member_remove(&f->cluster, leader);
    changing_await_writes(f);
    changing_kill_and_restart(f, changing_leader(f));
    for (i = 0; atomic_load(&f->cluster.nodes[i].is_absent); i++) {
    }
    member_remove(&f->cluster, i);
    changing_await_writes(f);
    changing_kill_and_restart(f, changing_leader(f));
    changing_verify(f);
    f->passed = true;
}

static void every_node_is_replaced_under_load(void **state)
{
    struct changing_cluster *f = *state;
    unsigned i;

    changing_write(f);
    for (i = 0; i < 3; i++) {
        member_join(&f->cluster, 3 + i);
        member_wait_role(&f->cluster, 3 + i, "standby");
        member_set_role(&f->cluster, 3 + i, "voter");
        member_wait_role(&f->cluster, 3 + i, "voter");
        member_remove(&f->cluster, i);
        changing_await_writes(f);
    }
    changing_kill_and_restart(f, changing_leader(f));
    changing_verify(f);
    f->passed = true;
}

/* --- Changes while a node is cut off --- */

/* Nobody hears of @victim while the change is asked for, and for a while after it. */
static void change_while_still(struct changing_cluster *f, unsigned victim, const char *method,
                               const char *target, const char *body)
{
    struct http_client client = cluster_client(member_that_lives(&f->cluster, victim));
    struct http_response response = {0};

    assert_true(process_signal(&f->cluster.nodes[victim].process, SIGSTOP));
    client.timeout_ms = ASK_MS;
    (void)http_call(&client, &response, method, target, NULL, body); /* It may not be done yet. */
    changing_await_missed(f, victim);
    pause_ms(STILL_MS);
    assert_true(process_signal(&f->cluster.nodes[victim].process, SIGCONT));
    http_response_close(&response);
    http_client_close(&client);
    member_change_again(&f->cluster, CLUSTER_NOBODY, method, target, body, true);
}

static void one_joins_and_goes_while(struct changing_cluster *f, bool the_leader_is_still)
{
    const unsigned joiner = 3;
    unsigned leader = changing_leader(f);
    unsigned victim = the_leader_is_still ? leader : (leader + 1) % 3;

    assert_true(cluster_start_node(&f->cluster, joiner));
    assert_true(process_signal(&f->cluster.nodes[victim].process, SIGSTOP));
    changing_await_missed(f, victim);
    pause_ms(STILL_MS);
    assert_true(process_signal(&f->cluster.nodes[victim].process, SIGCONT));
    assert_true(cluster_wait_node_ready(&f->cluster, joiner));
    atomic_store(&f->cluster.nodes[joiner].is_absent, false);
    member_wait_role(&f->cluster, joiner, "standby");

    victim = the_leader_is_still ? changing_leader(f) : (changing_leader(f) + 1) % 3;
    change_while_still(f, victim, "PATCH", "/v1/cluster/members/n4", "{\"role\":\"voter\"}");
    member_wait_role(&f->cluster, joiner, "voter");
    changing_await_writes(f);

    victim = the_leader_is_still ? changing_leader(f) : (changing_leader(f) + 1) % 3;
    if (victim == joiner) { /* The one that goes is not the one that is cut off. */
        member_change(&f->cluster, CLUSTER_NOBODY, "POST", "/v1/cluster/transfer",
                      "{\"to\":\"n1\"}");
        victim = 0;
    }
    atomic_store(&f->cluster.nodes[joiner].is_absent, true);
    change_while_still(f, victim, "DELETE", "/v1/cluster/members/n4", NULL);
    member_wait_role(&f->cluster, joiner, "");
    member_expect_removed(&f->cluster, joiner);
    member_wipe(&f->cluster.nodes[joiner]);
    changing_await_writes(f);
}

static void changes_outlast_a_node_that_is_cut_off(void **state)
{
    struct changing_cluster *f = *state;

    changing_write(f);
    if (test_is_full()) {
        one_joins_and_goes_while(f, false);
    }
    one_joins_and_goes_while(f, true);
    changing_verify(f);
    f->passed = true;
}

#define TEST(name, setup) cmocka_unit_test_setup_teardown(name, setup, changing_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(one_node_becomes_five_and_three_under_load, setup_one),
        TEST(every_node_is_replaced_under_load, changing_setup),
        TEST(changes_outlast_a_node_that_is_cut_off, setup_three_that_elect_quickly),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
