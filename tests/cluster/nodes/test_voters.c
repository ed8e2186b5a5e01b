/* Who votes and who leads: a standby replaces a dead voter, leadership moves on request, and a
 * change that is wrong or endangers the quorum is refused with the reason. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/base/ports.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/member_changes.h"
#include "tests/lib/load/changing_cluster.h"

static int setup_one_with_autopilot(void **state)
{
    return changing_start(state, changing_open(1, "5", "2"));
}

static void the_seat_of_a_dead_voter_is_filled(void **state)
{
    struct changing_cluster *f = *state;
    unsigned dead;
    unsigned i;

    changing_write(f);
    for (i = 1; i < 6; i++) {
        member_join(&f->cluster, i);
        member_wait_role(&f->cluster, i, i < 5 ? "voter" : "standby");
    }
    dead = (changing_leader(f) + 1) % 5;
    cluster_kill(&f->cluster, dead);
    member_wait_role(&f->cluster, 5, "voter");
    member_wait_role(&f->cluster, dead, "standby");
    assert_true(cluster_start_node(&f->cluster, dead)); /* It comes back, as a standby. */
    assert_true(cluster_wait_node_ready(&f->cluster, dead));
    member_wait_role(&f->cluster, dead, "standby");
    changing_verify(f);
    f->passed = true;
}

/* --- What is refused --- */

/* Ask node @via, and expect member-refused for @reason, with @words in the sentence. */
static void assert_refused(struct changing_cluster *f, unsigned via, const char *method,
                           const char *target, const char *body, const char *reason,
                           const char *words)
{
    struct http_client client = cluster_client(&f->cluster.nodes[via]);
    struct answer answer = {0};

    expect(&answer, &client, 409, method, target, NULL, body);
    expect_problem(&answer, "member-refused");
    assert_string_equal(answer_string(&answer, "reason"), reason);
    if (strstr(answer_string(&answer, "detail"), words) == NULL) {
        fail_msg("%s %s: %s", method, target, answer_string(&answer, "detail"));
    }
    answer_close(&answer);
    http_client_close(&client);
}

static void expect_status(struct changing_cluster *f, unsigned via, unsigned status,
                          const char *method, const char *target, const char *body)
{
    struct http_client client = cluster_client(&f->cluster.nodes[via]);
    struct answer answer = {0};

    expect(&answer, &client, status, method, target, NULL, body);
    answer_close(&answer);
    http_client_close(&client);
}

static void wrong_requests_change_nothing(void **state)
{
    struct changing_cluster *f = *state;
    char body[256];

    expect_status(f, 1, 404, "DELETE", "/v1/cluster/members/n9", NULL);
    expect_status(f, 1, 404, "PATCH", "/v1/cluster/members/n9", "{\"role\":\"voter\"}");
    expect_status(f, 1, 400, "PATCH", "/v1/cluster/members/n1", "{\"role\":\"king\"}");
    expect_status(f, 1, 400, "PATCH", "/v1/cluster/members/n1", "{}");
    expect_status(f, 1, 400, "POST", "/v1/cluster/members", "{\"name\":\"n4\"}");
    expect_status(f, 1, 404, "POST", "/v1/cluster/transfer", "{\"to\":\"n9\"}");
    (void)snprintf(body, sizeof body,
                   "{\"name\":\"n9\",\"peer_address\":\"127.0.0.1:%u\",\"api_address\":"
                   "\"127.0.0.1:%u\"}",
                   port_take(), port_take());
    assert_refused(f, 1, "POST", "/v1/cluster/members", body, "unreachable",
                   "could not reach the node at its peer address");
    (void)snprintf(body, sizeof body,
                   "{\"name\":\"n9\",\"peer_address\":\"127.0.0.1:%u\",\"api_address\":"
                   "\"127.0.0.1:%u\"}",
                   f->cluster.nodes[1].peer_port, port_take());
    assert_refused(f, 2, "POST", "/v1/cluster/members", body, "name-taken", "is named \"n2\"");
    member_wait_role(&f->cluster, 0, "voter");
    member_wait_role(&f->cluster, 1, "voter");
    member_wait_role(&f->cluster, 2, "voter");
    f->passed = true;
}

static void what_endangers_the_quorum_is_refused(void **state)
{
    struct changing_cluster *f = *state;
    unsigned leader = changing_leader(f);
    unsigned dead = (leader + 1) % 3;
    unsigned other = (leader + 2) % 3;
    char target[64];

    cluster_kill(&f->cluster, dead);
    changing_await_missed(f, dead);
    (void)snprintf(target, sizeof target, "/v1/cluster/members/%s", f->cluster.nodes[other].name);
    assert_refused(f, leader, "DELETE", target, NULL, "quorum", "only 1 of the remaining 2 voters");
    assert_refused(f, other, "PATCH", target, "{\"role\":\"standby\"}", "quorum", "no contact");

    /* The dead one may go; then there are two, and each may go, but not both. */
    atomic_store(&f->cluster.nodes[dead].is_absent, true);
    (void)snprintf(target, sizeof target, "/v1/cluster/members/%s", f->cluster.nodes[dead].name);
    member_change(&f->cluster, dead, "DELETE", target, NULL);
    member_wait_role(&f->cluster, dead, "");
    member_remove(&f->cluster, other);
    (void)snprintf(target, sizeof target, "/v1/cluster/members/%s", f->cluster.nodes[leader].name);
    assert_refused(f, leader, "DELETE", target, NULL, "last-voter", "last voter");
    assert_refused(f, leader, "PATCH", target, "{\"role\":\"spare\"}", "last-voter", "last voter");
    f->passed = true;
}

/* --- Leadership --- */

static void leadership_goes_where_it_is_sent(void **state)
{
    struct changing_cluster *f = *state;
    unsigned leader = changing_leader(f);
    unsigned next = (leader + 1) % 3;
    char target[64];
    char body[32];

    changing_write(f);
    (void)snprintf(body, sizeof body, "{\"to\":\"%s\"}", f->cluster.nodes[next].name);
    member_change(&f->cluster, CLUSTER_NOBODY, "POST", "/v1/cluster/transfer", body);
    assert_int_equal(changing_leader(f), next);
    changing_await_writes(f);

    (void)snprintf(target, sizeof target, "/v1/cluster/members/%s", f->cluster.nodes[next].name);
    member_change(&f->cluster, CLUSTER_NOBODY, "PATCH", target, "{\"drained\":true}");
    assert_int_not_equal(cluster_find_leader(&f->cluster, next), CLUSTER_NOBODY);
    assert_refused(f, next, "POST", "/v1/cluster/transfer", body, "drained", "drained");
    changing_await_writes(f);
    member_change(&f->cluster, CLUSTER_NOBODY, "PATCH", target, "{\"drained\":false}");
    member_change(&f->cluster, CLUSTER_NOBODY, "POST", "/v1/cluster/transfer", body);
    assert_int_equal(changing_leader(f), next);
    member_change(&f->cluster, CLUSTER_NOBODY, "PATCH", target, "{\"drained\":true}");
    changing_kill_and_restart(f, next); /* That undoes it. */
    member_change(&f->cluster, CLUSTER_NOBODY, "POST", "/v1/cluster/transfer", body);
    assert_int_equal(changing_leader(f), next);
    member_change(&f->cluster, CLUSTER_NOBODY, "POST", "/v1/cluster/transfer", NULL);
    assert_int_not_equal(cluster_find_leader(&f->cluster, next), CLUSTER_NOBODY);
    changing_verify(f);
    f->passed = true;
}

#define TEST(name, setup) cmocka_unit_test_setup_teardown(name, setup, changing_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_seat_of_a_dead_voter_is_filled, setup_one_with_autopilot),
        TEST(wrong_requests_change_nothing, changing_setup),
        TEST(what_endangers_the_quorum_is_refused, changing_setup),
        TEST(leadership_goes_where_it_is_sent, changing_setup),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
