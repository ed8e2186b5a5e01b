/* An invitation lets one node in, whatever happens to it on the way: killed at each step of
 * joining, it goes on when it is started again. One that is wrong ends the start. Of two nodes with
 * the same invitation, one joins. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "base/net/authority_file.h"
#include "base/net/invitation.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/member_changes.h"
#include "tests/lib/cluster/soon.h"

#define INVITED       CLUSTER_NODES
#define RIVAL         (CLUSTER_NODES + 1)
#define HOUR_S        3600
#define WRONG_SETTING 2  /* Exit status of the daemon. */
#define LEAST_STEPS   10 /* There are more; with fewer, something else was killed. */

struct fixture {
    struct cluster cluster;
    char invitation[INVITATION_TEXT_BYTES];
    char preload[CLUSTER_MAX_PATH + 16];
    char step[32];
    bool passed;
};

static void invite(struct fixture *f)
{
    struct authority *authority;
    struct invitation made;

    assert_int_equal(authority_file_read(f->cluster.authority, &authority, NULL), STATUS_OK);
    invitation_make(authority, f->cluster.nodes[INVITED].name, (uint64_t)time(NULL) + HOUR_S,
                    &made);
    invitation_write(&made, f->invitation);
    authority_release(authority);
    f->cluster.authority[0] = '\0'; /* Who is started from now on has only the invitation. */
}

static int setup(void **state)
{
    const char *library = getenv("HOLDFAST_DIE_AT_STEP");
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    *state = f;
    (void)snprintf(f->preload, sizeof f->preload, "LD_PRELOAD=%s",
                   library == NULL ? "./tests/lib/faults/die_at_step.so" : library);
    assert_int_equal(setenv("HOLDFAST_TEST_AUTHORITY", "1", 1), 0);
    assert_true(cluster_open(&f->cluster));
    assert_true(cluster_open_more(&f->cluster, 2));
    assert_true(cluster_start(&f->cluster));
    invite(f);
    for (unsigned i = INVITED; i <= RIVAL; i++) {
        f->cluster.nodes[i].extra[0] = "--invitation";
        f->cluster.nodes[i].extra[1] = f->invitation;
    }
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    cluster_close(&f->cluster, f->passed);
    free(f);
    return 0;
}

/* Start the invited node so that it is killed at this step. False if it was ready before that. */
static bool is_killed_at(struct fixture *f, unsigned step)
{
    struct cluster_node *node = &f->cluster.nodes[INVITED];
    struct patience patience = patience_start();
    bool is_ready = false;

    (void)snprintf(f->step, sizeof f->step, "HOLDFAST_TEST_STEP=%u", step);
    node->launcher[0] = "/usr/bin/env";
    node->launcher[1] = f->preload;
    node->launcher[2] = f->step;
    assert_true(cluster_start_node(&f->cluster, INVITED));
    while (process_is_alive(&node->process) && !is_ready) {
        is_ready = cluster_is_ready_within(&f->cluster, INVITED, 10);
        assert_true(patience_is_left(&patience, 0));
    }
    node->launcher[0] = NULL;
    return !is_ready;
}

static void join_and_leave(struct fixture *f)
{
    member_join(&f->cluster, INVITED);
    member_remove(&f->cluster, INVITED);
    member_wipe(&f->cluster.nodes[INVITED]);
}

/* The default tier tries three of the steps. */
static void killed_at_any_step_an_invited_node_goes_on(void **state)
{
    static const unsigned some[] = {2, 6, LEAST_STEPS};
    struct fixture *f = *state;
    unsigned step = 1;

    if (test_is_full()) {
        for (; is_killed_at(f, step); step++) {
            join_and_leave(f);
        }
        assert_true(step > LEAST_STEPS);
    } else {
        for (size_t i = 0; i < sizeof some / sizeof *some; i++) {
            assert_true(is_killed_at(f, some[i]));
            join_and_leave(f);
        }
    }
    f->passed = true;
}

struct race {
    struct fixture *f;
    unsigned winner;
};

static bool is_decided(void *data)
{
    struct race *race = data;

    for (unsigned i = INVITED; i <= RIVAL; i++) {
        if (!process_is_alive(&race->f->cluster.nodes[i].process)) {
            race->winner = i == INVITED ? RIVAL : INVITED;
            return true;
        }
    }
    return false;
}

static void of_two_nodes_with_one_invitation_one_joins(void **state)
{
    struct fixture *f = *state;
    struct cluster *cluster = &f->cluster;
    struct race race = {.f = f};

    (void)strcpy(cluster->nodes[RIVAL].name, cluster->nodes[INVITED].name);
    assert_true(cluster_start_node(cluster, INVITED));
    assert_true(cluster_start_node(cluster, RIVAL));

    assert_true(await_condition(is_decided, &race));
    assert_true(cluster_wait_node_ready(cluster, race.winner));
    expect_log_soon(&cluster->nodes[race.winner == INVITED ? RIVAL : INVITED],
                    "already exists, with id");
    f->passed = true;
}

static void assert_start_is_refused(struct fixture *f, const char *why)
{
    struct cluster_node *node = &f->cluster.nodes[INVITED];

    assert_true(cluster_start_node(&f->cluster, INVITED));
    assert_true(process_await(&node->process));
    assert_true(process_exited_with(&node->process, WRONG_SETTING));
    expect_log_soon(node, why);
}

static void a_wrong_invitation_ends_the_start(void **state)
{
    struct fixture *f = *state;
    struct cluster_node *node = &f->cluster.nodes[INVITED];

    (void)strcpy(node->name, "n9");
    assert_start_is_refused(f, "the invitation is for a node named");
    f->invitation[strlen(f->invitation) - 1] = '\0';
    assert_start_is_refused(f, "the invitation is incomplete");
    f->passed = true;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(killed_at_any_step_an_invited_node_goes_on, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_wrong_invitation_ends_the_start, setup, teardown),
        cmocka_unit_test_setup_teardown(of_two_nodes_with_one_invitation_one_joins, setup,
                                        teardown),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
