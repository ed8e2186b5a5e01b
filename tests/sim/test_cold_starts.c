/* The term after a cold start is the time (rule 26). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/os/log.h"
#include "raft/model/status.h"
#include "raft/seam/seam.h"
#include "tests/sim/fixture.h"
#include "tests/sim/sim_io.h"

#define YEAR_2020_S UINT64_C(1577836800)
#define YEAR_2200_S UINT64_C(7258118400)
#define TIME_TERM   220000000U
#define OLD_TERM    5U
#define OLD_VOTE    3U

/* --- One node, to which the test sends the votes --- */

static struct lone_node {
    struct sim *sim;
    struct sim_owner owner;
    struct sim_disk disk;
    struct sim_io io;
    struct seam *seam;
    uint64_t clock_s;
    unsigned n_requests; /* For real votes. */
} node;

static unsigned on_send(void *data, const struct raft_message *message)
{
    (void)data;
    if (message->type == RAFT_REQUEST_VOTE && !message->request_vote.pre_vote) {
        assert_int_equal(message->request_vote.term, node.disk.term);
        assert_int_equal(node.disk.vote, 1);
        node.n_requests++;
    }
    return 0;
}

static void on_turn(void *data)
{
    (void)data;
}

static void on_commit(void *data, uint64_t index, uint64_t term, struct slice bytes)
{
    (void)data;
    (void)term;
    (void)bytes;
    fail_msg("entry %u is committed", (unsigned)index);
}

static uint64_t read_wall_ms(void *data)
{
    (void)data;
    return node.clock_s * 1000;
}

static void start_node(unsigned n_voters, uint64_t term, uint64_t clock_s)
{
    const struct seam_options options = {.io = &node.io.io,
                                         .self = 1,
                                         .cluster_id = "cluster",
                                         .election_timeout_ms = 150,
                                         .heartbeat_ms = 30,
                                         .on_commit = on_commit,
                                         .read_wall_ms = read_wall_ms};
    struct seam_configuration voters = {.n_members = n_voters};

    node = (struct lone_node){.sim = sim_open(1), .clock_s = clock_s};
    sim_disk_init(&node.disk);
    sim_io_init(&node.io, node.sim, &node.disk, &node.owner);
    node.io.on_send = on_send;
    node.io.on_turn = on_turn;
    for (unsigned i = 0; i < n_voters; i++) {
        voters.members[i] = (struct seam_member){.id = i + 1, .role = NODE_ROLE_VOTER};
    }
    assert_int_equal(seam_open(&options, &node.seam, NULL), STATUS_OK);
    assert_int_equal(seam_bootstrap(node.seam, &voters, NULL), STATUS_OK);
    node.disk.term = term;
    node.disk.vote = OLD_VOTE;
    assert_int_equal(seam_start(node.seam, NULL), STATUS_OK);
}

/* Returns the stored term. */
static uint64_t stop_node(void)
{
    const uint64_t term = node.disk.term;

    sim_io_crash(&node.io);
    seam_abandon(node.seam);
    sim_close(node.sim);
    sim_disk_close(&node.disk);
    return term;
}

static enum seam_state current_state(void)
{
    struct seam_view view;

    seam_view(node.seam, &view);
    return view.state;
}

static void grant_pre_vote(uint64_t voter)
{
    struct raft_message message = {
        .type = RAFT_REQUEST_VOTE_RESULT,
        .server_id = voter,
        .server_address = "voter",
        .request_vote_result = {.version = 2,
                                .term = node.disk.term + 1,
                                .vote_granted = true,
                                .pre_vote = true},
    };
    const uint64_t until_ms = sim_now_ms(node.sim) + 1000;

    while (current_state() != SEAM_CANDIDATE) {
        assert_true(sim_step(node.sim, until_ms));
    }
    seam_receive(node.seam, &message);
}

static void only_a_majority_of_pre_votes_changes_the_term(void **state)
{
    (void)state;
    start_node(5, OLD_TERM, YEAR_2020_S + TIME_TERM);
    grant_pre_vote(2);
    assert_int_equal(seam_term(node.seam), OLD_TERM);
    assert_int_equal(node.disk.term, OLD_TERM);
    assert_int_equal(node.disk.vote, OLD_VOTE);
    assert_int_equal(node.n_requests, 0);
    grant_pre_vote(3);
    assert_int_equal(node.n_requests, 4);
    assert_int_equal(stop_node(), TIME_TERM);
}

static void a_term_that_cannot_be_stored_is_not_sent(void **state)
{
    (void)state;
    start_node(3, OLD_TERM, YEAR_2020_S + TIME_TERM);
    node.io.fails_term = true;
    grant_pre_vote(2);
    assert_int_equal(current_state(), SEAM_UNAVAILABLE);
    assert_int_equal(node.n_requests, 0);
    assert_int_equal(stop_node(), OLD_TERM);
}

static void a_useless_clock_adds_one_term(void **state)
{
    static const struct {
        uint64_t term;
        uint64_t clock_s;
        uint64_t next;
    } cases[] = {
        {1, YEAR_2020_S + TIME_TERM, 2},
        {2, YEAR_2020_S + TIME_TERM, TIME_TERM},
        {OLD_TERM, 0, OLD_TERM + 1},
        {OLD_TERM, YEAR_2200_S, OLD_TERM + 1},
        {OLD_TERM, YEAR_2020_S + INT32_MAX, INT32_MAX},
        {OLD_TERM, YEAR_2020_S + INT32_MAX + 1, OLD_TERM + 1},
        {TIME_TERM, YEAR_2020_S + TIME_TERM - 1, TIME_TERM + 1},
        {TIME_TERM, YEAR_2020_S + TIME_TERM, TIME_TERM + 1},
        {TIME_TERM, YEAR_2020_S + TIME_TERM + 2, TIME_TERM + 2},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        start_node(3, cases[i].term, cases[i].clock_s);
        grant_pre_vote(2);
        assert_int_equal(stop_node(), cases[i].next);
        start_node(1, cases[i].term, cases[i].clock_s);
        assert_int_equal(stop_node(), cases[i].next);
    }
}

static void a_crash_loop_does_not_exhaust_the_terms(void **state)
{
    uint64_t term = OLD_TERM;

    (void)state;
    for (unsigned i = 0; i < 10000; i++) {
        start_node(1, term, YEAR_2020_S + TIME_TERM + i / 10);
        term = stop_node();
    }
    assert_int_equal(term, TIME_TERM + 9999);
}

/* --- A cluster --- */

static void a_follower_s_restart_adds_no_term_and_a_handover_one(void **state)
{
    struct sim_fixture f = sim_fixture_open(3, MANY_BYTES);
    const unsigned leader = sim_fixture_run_to_leader(&f, 0, 2000);
    const unsigned follower = (leader + 1) % 3;
    const uint64_t term = cluster_term(f.cluster, leader);

    (void)state;
    cluster_calm(f.cluster);
    cluster_run(f.cluster, 5000);
    cluster_crash(f.cluster, follower);
    cluster_restart(f.cluster, follower);
    cluster_run(f.cluster, 5000);
    assert_int_equal(cluster_term(f.cluster, follower), term);
    assert_true(cluster_hand_over(f.cluster, follower));
    assert_int_equal(sim_fixture_run_to_leader(&f, term, FAILOVER_MS), follower);
    assert_int_equal(cluster_term(f.cluster, follower), term + 1);
    sim_fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_majority_of_pre_votes_changes_the_term),
        cmocka_unit_test(a_term_that_cannot_be_stored_is_not_sent),
        cmocka_unit_test(a_useless_clock_adds_one_term),
        cmocka_unit_test(a_crash_loop_does_not_exhaust_the_terms),
        cmocka_unit_test(a_follower_s_restart_adds_no_term_and_a_handover_one),
    };

    log_configure(LOG_ERROR, LOG_FORMAT_TEXT);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
