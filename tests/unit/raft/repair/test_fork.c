/* The times and majorities of forks and of postponed damage. tests/sim/test_repairs has whole
 * clusters. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "raft/repair/fork.h"
#include "raft/repair/postponed.h"

#define NOW_MS 100000U

static void a_finding_lasts_five_seconds(void **state)
{
    struct fork fork = {.found_ms = 0};

    (void)state;
    assert_false(fork_is_conflict(&fork, NOW_MS));
    assert_true(fork_find(&fork, NOW_MS));
    assert_false(fork_find(&fork, NOW_MS));
    assert_true(fork_is_found(&fork, NOW_MS + FORK_FINDING_MS - 1));
    assert_false(fork_is_conflict(&fork, NOW_MS + FORK_FINDING_MS));
    assert_true(fork.has_diverged); /* Until the peer is heard without a conflict. */
    assert_false(fork_hear(&fork, &(struct frame_condition){.is_forked = false}, false,
                           NOW_MS + FORK_FINDING_MS));
    assert_false(fork.has_diverged);
}

/* Otherwise two nodes would keep each other's conflict alive. */
static void what_a_peer_has_found_is_not_sent_back(void **state)
{
    struct fork fork = {.found_ms = 0};

    (void)state;
    assert_true(fork_hear(&fork, &(struct frame_condition){.is_forked = true}, false, NOW_MS));
    assert_true(fork_is_conflict(&fork, NOW_MS));
    assert_false(fork_is_found(&fork, NOW_MS));
}

static void only_a_minority_stops(void **state)
{
    struct fork forks[4] = {{.found_ms = 0}};
    const struct fork *const voters[] = {&forks[0], &forks[1], &forks[2], &forks[3]};

    (void)state;
    assert_true(fork_find(&forks[0], NOW_MS) && fork_find(&forks[1], NOW_MS));
    assert_int_equal(fork_judge(voters, 2, 3, NOW_MS + FORK_STOP_MS - 1), FORK_OUTVOTED);
    assert_int_equal(fork_judge(voters, 2, 3, NOW_MS + FORK_STOP_MS), FORK_STOPS);
    assert_int_equal(fork_judge(voters, 3, 4, NOW_MS + FORK_STOP_MS), FORK_STAYS);
    assert_int_equal(fork_judge(voters, 4, 5, NOW_MS + FORK_STOP_MS), FORK_STAYS);
    forks[1].is_outvoted = true; /* There are three histories. */
    assert_int_equal(fork_judge(voters, 2, 3, NOW_MS + FORK_STOP_MS), FORK_OUTVOTED);
}

static void a_damaged_donor_waits_until_the_others_are_well(void **state)
{
    struct roster *roster = calloc(1, sizeof *roster);
    struct roster_peer *peer = &roster->peers[0];

    (void)state;
    roster->own_role = NODE_ROLE_VOTER;
    assert_int_equal(postponed_next(roster, NOW_MS), POSTPONED_STOP);
    for (; roster->n_peers < 2; roster->n_peers++) {
        roster->peers[roster->n_peers] = (struct roster_peer){.id = roster->n_peers + 1,
                                                              .role = NODE_ROLE_VOTER,
                                                              .was_heard = true,
                                                              .contact_ms = NOW_MS};
        roster->links[roster->n_peers] =
            (struct roster_link){.id = roster->n_peers + 1, .is_up = true};
    }
    peer->unsettled_ms = NOW_MS - POSTPONED_SETTLE_MS + 1;
    assert_int_equal(postponed_next(roster, NOW_MS), POSTPONED_WAIT);
    peer->unsettled_ms--;
    assert_int_equal(postponed_next(roster, NOW_MS), POSTPONED_ASK);
    peer->is_in_doubt = true;
    assert_int_equal(postponed_next(roster, NOW_MS), POSTPONED_WAIT);
    peer->is_in_doubt = false;
    peer->has_postponed = true;
    assert_true(postponed_has_successor(roster, NOW_MS));
    roster->peers[1].has_postponed = true;
    assert_false(postponed_has_successor(roster, NOW_MS));
    assert_int_equal(postponed_next(roster, NOW_MS), POSTPONED_WAIT);
    free(roster);
}

static enum postponed_step step_after_status(struct roster *roster, bool needs_state,
                                             uint64_t now_ms)
{
    roster_hear(roster, roster->peers[0].id, &(struct frame_status){.needs_state = needs_state},
                now_ms);
    return postponed_next(roster, now_ms);
}

static void expect_whole_wait(struct roster *roster, uint64_t from_ms)
{
    const uint64_t end_ms = from_ms + POSTPONED_SETTLE_MS;

    assert_int_equal(step_after_status(roster, false, from_ms), POSTPONED_WAIT);
    assert_int_equal(step_after_status(roster, false, end_ms - 1), POSTPONED_WAIT);
    assert_int_equal(step_after_status(roster, false, end_ms), POSTPONED_ASK);
}

static void a_slow_restart_does_not_shorten_a_donor_s_wait(void **state)
{
    struct roster *roster = calloc(1, sizeof *roster);

    (void)state;
    roster->own_role = NODE_ROLE_VOTER;
    roster->peers[roster->n_peers++] = (struct roster_peer){.id = 1, .role = NODE_ROLE_VOTER};
    roster_link_up(roster, 1);
    expect_whole_wait(roster, NOW_MS); /* The donor has restarted, and missed the transfer. */
    assert_int_equal(step_after_status(roster, true, NOW_MS + 10000), POSTPONED_WAIT);
    expect_whole_wait(roster, NOW_MS + 20000); /* The member has restarted with its new state. */
    free(roster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_finding_lasts_five_seconds),
        cmocka_unit_test(what_a_peer_has_found_is_not_sent_back),
        cmocka_unit_test(only_a_minority_stops),
        cmocka_unit_test(a_damaged_donor_waits_until_the_others_are_well),
        cmocka_unit_test(a_slow_restart_does_not_shorten_a_donor_s_wait),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
