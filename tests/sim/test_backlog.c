/* A member executes more slowly than entries come (raft/protocols/backlog.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/os/log.h"
#include "raft/protocols/backlog.h"
#include "storage/schema/feature.h"
#include "tests/sim/fixture.h"

#define NODES   3u
#define SLOW_MS 20u /* For each entry. Without a delay, several come in that time. */
#define RUN_MS  5000u
#define STEP_MS 10u

static struct sim_fixture open_cluster(unsigned *leader)
{
    const struct cluster_options options = {.n_nodes = NODES,
                                            .feature_level = FEATURE_LEVEL,
                                            .client_period_ms = 10,
                                            .snapshot_threshold_bytes = MANY_BYTES};
    struct sim_fixture f = sim_fixture_open_with(&options);

    *leader = sim_fixture_run_to_leader(&f, 0, 2000);
    cluster_run(f.cluster, 500);
    return f;
}

/* The longest time of work that waits for @node, which is slow from now on. */
static uint64_t longest_backlog_ms(struct sim_fixture *f, unsigned node)
{
    uint64_t most_entries = 0;

    cluster_slow_executor(f->cluster, node, SLOW_MS);
    for (unsigned passed_ms = 0; passed_ms < RUN_MS; passed_ms += STEP_MS) {
        uint64_t entries;

        cluster_run(f->cluster, STEP_MS);
        entries = cluster_highest(f->cluster) - cluster_applied(f->cluster, node);
        most_entries = entries > most_entries ? entries : most_entries;
    }
    return most_entries * SLOW_MS;
}

static uint64_t entries_in_a_run(struct sim_fixture *f)
{
    uint64_t before = cluster_highest(f->cluster);

    cluster_run(f->cluster, RUN_MS);
    return cluster_highest(f->cluster) - before;
}

static void a_slow_member_keeps_up_whether_it_leads_or_not(void **state)
{
    (void)state;
    for (unsigned node = 0; node < NODES; node++) {
        unsigned leader;
        struct sim_fixture f = open_cluster(&leader);

        /* Entries behind a stalled message would count, but no member can report them. */
        cluster_calm(f.cluster);
        cluster_run(f.cluster, 500);
        assert_in_range(longest_backlog_ms(&f, node), SLOW_MS, 2 * BACKLOG_LONGEST_DELAY_MS);
        sim_fixture_close(&f);
    }
}

static void a_member_that_executes_nothing_is_not_waited_for(void **state)
{
    unsigned leader;
    struct sim_fixture f = open_cluster(&leader);
    uint64_t usual = entries_in_a_run(&f);

    (void)state;
    cluster_slow_executor(f.cluster, (leader + 1) % NODES, 10 * RUN_MS);
    cluster_run(f.cluster, BACKLOG_HOPELESS_MS + BACKLOG_LONGEST_DELAY_MS);
    assert_true(entries_in_a_run(&f) > usual / 2); /* Its own clients have stopped. */
    sim_fixture_close(&f);
}

static void the_slowest_member_decides_for_as_long_as_it_is_heard(void **state)
{
    struct backlog backlog = {0};

    (void)state;
    backlog_hear(&backlog, BACKLOG_HARMLESS_MS, 1000);
    assert_int_equal(backlog_delay_ms(&backlog, 1000), 0);

    backlog_hear(&backlog, BACKLOG_HARMLESS_MS + 50, 1000);
    backlog_hear(&backlog, BACKLOG_HARMLESS_MS + 7, 1010);
    assert_int_equal(backlog_delay_ms(&backlog, 1000 + BACKLOG_VALID_MS - 1), 50);
    assert_int_equal(backlog_delay_ms(&backlog, 1000 + BACKLOG_VALID_MS), 0);

    backlog_hear(&backlog, BACKLOG_HARMLESS_MS + 7, 1000 + BACKLOG_VALID_MS);
    assert_int_equal(backlog_delay_ms(&backlog, 1000 + BACKLOG_VALID_MS), 7);
}

static void no_member_gets_more_than_the_longest_delay(void **state)
{
    (void)state;
    assert_int_equal(backlog_needed_ms(BACKLOG_HOPELESS_MS - 1), BACKLOG_LONGEST_DELAY_MS);
    assert_int_equal(backlog_needed_ms(BACKLOG_HOPELESS_MS), 0);
    assert_int_equal(backlog_needed_ms(UINT64_MAX), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_member_keeps_up_whether_it_leads_or_not),
        cmocka_unit_test(a_member_that_executes_nothing_is_not_waited_for),
        cmocka_unit_test(the_slowest_member_decides_for_as_long_as_it_is_heard),
        cmocka_unit_test(no_member_gets_more_than_the_longest_delay),
    };

    log_configure(LOG_ERROR, LOG_FORMAT_TEXT);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
