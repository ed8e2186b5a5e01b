/* Clusters below the base feature level: a leader raises them at once, and until then no node is
 * ready or accepts a write. Every simulated cluster begins at level 1. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/os/log.h"
#include "raft/model/status.h"
#include "tests/sim/cluster_private.h"
#include "tests/sim/fixture.h"

#define NODES      3U
#define ABSENT     2U
#define DAY_MS     86400000U
#define DELAY_MS   3000U
#define AT_ONCE_MS 200U
#define WARNING_MS 5000U
#define LONG_MS    20000U /* Longer than a starting node waits for a level above the base. */
#define WARNING    "upgrade the remaining nodes, or restart them with --feature-delay 0"

static struct cluster_options options_with_delay(uint64_t delay_ms)
{
    return (struct cluster_options){.n_nodes = NODES,
                                    .has_churn = true,
                                    .has_no_operators = true,
                                    .feature_level = FEATURE_LEVEL,
                                    .feature_delay_ms = delay_ms,
                                    .client_period_ms = 50,
                                    .snapshot_threshold_bytes = MANY_BYTES};
}

static unsigned causes_of(const struct sim_fixture *f, unsigned node)
{
    struct node_status *status = memory_new_zeroed(1, sizeof *status);
    unsigned causes;

    cluster_status(f->cluster, node, status);
    causes = status->causes;
    free(status);
    return causes;
}

static void assert_all_ready_at(const struct sim_fixture *f, unsigned level)
{
    for (unsigned i = 0; i < NODES; i++) {
        if (cluster_is_alive(f->cluster, i)) {
            assert_int_equal(cluster_feature_level(f->cluster, i), level);
            assert_int_equal(causes_of(f, i), 0);
        }
    }
}

/* --- The rise --- */

/* Returns the counts from after the absent member has caught up. */
static struct cluster_counts rise_without_a_member(uint64_t snapshot_threshold_bytes)
{
    struct cluster_options options = options_with_delay(DAY_MS);
    struct cluster_counts counts;
    struct sim_fixture f;

    options.has_state = true;
    options.snapshot_threshold_bytes = snapshot_threshold_bytes;
    f = sim_fixture_open_with(&options);
    cluster_calm(f.cluster);
    cluster_crash(f.cluster, ABSENT);
    (void)sim_fixture_run_to_leader(&f, 0, FAILOVER_MS);
    cluster_run(f.cluster, AT_ONCE_MS);
    assert_all_ready_at(&f, FEATURE_LEVEL_BASE);
    assert_int_equal(cluster_feature_level(f.cluster, ABSENT), FEATURE_LEVEL_FIRST);

    cluster_run(f.cluster, WARNING_MS);
    assert_true(sim_fixture_acknowledged(&f) > 0);
    cluster_restart(f.cluster, ABSENT);
    cluster_run(f.cluster, WARNING_MS);
    cluster_quiet(f.cluster, true);
    cluster_run(f.cluster, FAILOVER_MS);

    assert_true(cluster_is_alive(f.cluster, ABSENT));
    assert_all_ready_at(&f, FEATURE_LEVEL_BASE); /* The delay holds back the next level. */
    assert_int_equal(cluster_applied(f.cluster, ABSENT), cluster_highest(f.cluster));
    cluster_check_histories(f.cluster);
    cluster_counts(f.cluster, &counts);
    sim_fixture_close(&f);
    return counts;
}

static void the_base_level_waits_for_no_member_and_no_delay(void **state)
{
    (void)state;
    assert_int_equal(rise_without_a_member(MANY_BYTES).transfers, 0);
}

static void a_member_that_missed_the_rise_can_receive_the_state(void **state)
{
    (void)state;
    assert_true(rise_without_a_member(8U << 10).transfers > 0);
}

static void a_higher_level_waits_for_all_members_and_the_delay(void **state)
{
    const struct cluster_options options = options_with_delay(DELAY_MS);
    struct sim_fixture f = sim_fixture_open_with(&options);

    (void)state;
    cluster_calm(f.cluster);
    cluster_crash(f.cluster, ABSENT);
    cluster_run(f.cluster, (uint64_t)2 * DELAY_MS);
    assert_all_ready_at(&f, FEATURE_LEVEL_BASE);

    cluster_restart(f.cluster, ABSENT);
    cluster_run(f.cluster, DELAY_MS);
    assert_all_ready_at(&f, FEATURE_LEVEL_BASE);

    cluster_run(f.cluster, FAILOVER_MS);
    assert_all_ready_at(&f, FEATURE_LEVEL);
    sim_fixture_close(&f);
}

/* --- A leader that keeps the cluster at level 1 --- */

struct held {
    struct sim_fixture f;
    unsigned follower;
};

/* Returns just after the election. */
static struct held open_held(void)
{
    const struct cluster_options options = options_with_delay(0);
    struct held held = {.f = sim_fixture_open_with(&options)};

    cluster_calm(held.f.cluster);
    cluster_quiet(held.f.cluster, true);
    cluster_hold_level(held.f.cluster, true);
    held.follower = (sim_fixture_run_to_leader(&held.f, 0, FAILOVER_MS) + 1) % NODES;
    return held;
}

static void on_answered(struct message *message)
{
    CONTAINER_OF(message, struct node_request, message)->kind = NODE_REQUEST_KINDS;
}

/* Submit @request to the follower, and return its outcome. */
static enum status outcome_of(struct held *held, struct node_request *request,
                              enum node_request_kind kind)
{
    struct node *node = &held->f.cluster->nodes[held->follower];

    cluster_run(held->f.cluster, AT_ONCE_MS);
    *request = (struct node_request){.kind = kind, .message.deliver = on_answered};
    agreement_request(node->agreement, request, sim_now_ms(held->f.sim));
    cluster_run(held->f.cluster, AT_ONCE_MS);
    assert_int_equal(request->kind, NODE_REQUEST_KINDS);
    assert_int_equal(cluster_feature_level(held->f.cluster, held->follower), FEATURE_LEVEL_FIRST);
    return request->status;
}

static enum status outcome_of_write(struct held *held, struct operation *operation)
{
    const struct command command = {.n_operations = 1, .operations = operation};
    struct submission submission = {.feature_level = command_feature_level(&command)};
    enum status status;

    assert_int_equal(submission.feature_level, FEATURE_LEVEL_FIRST);
    command_encode(&command, &submission.command);
    status = outcome_of(held, &submission.base, NODE_REQUEST_WRITE);
    buffer_close(&submission.command);
    buffer_close(&submission.result);
    return status;
}

static void a_node_is_not_ready_until_the_level_rises(void **state)
{
    struct held held = open_held();

    (void)state;
    cluster_run(held.f.cluster, LONG_MS);
    assert_int_equal(causes_of(&held.f, held.follower), NODE_CAUSE_BEHIND);

    cluster_hold_level(held.f.cluster, false);
    cluster_run(held.f.cluster, AT_ONCE_MS);
    assert_all_ready_at(&held.f, FEATURE_LEVEL);
    sim_fixture_close(&held.f);
}

static void writes_and_drafts_are_refused(void **state)
{
    struct held held = open_held();
    struct operation put = {.kind = OPERATION_NAMESPACE_PUT, .ns.name = slice_of_string("ns")};
    struct draft_addition addition = {.from = 0};

    (void)state;
    assert_int_equal(outcome_of_write(&held, &put), STATUS_UNSUPPORTED);
    assert_int_equal(outcome_of(&held, &addition.base, NODE_REQUEST_DRAFT), STATUS_UNSUPPORTED);
    sim_fixture_close(&held.f);
}

static void reads_are_served(void **state)
{
    struct held held = open_held();
    struct read_ticket ticket = {.index = 0};

    (void)state;
    assert_int_equal(outcome_of(&held, &ticket.base, NODE_REQUEST_READ), STATUS_OK);
    assert_int_equal(ticket.index, cluster_highest(held.f.cluster));
    sim_fixture_close(&held.f);
}

static void a_node_can_announce_itself(void **state)
{
    struct held held = open_held();
    struct operation put = {.kind = OPERATION_MEMBER_PUT,
                            .member = {.id = held.f.cluster->nodes[0].id,
                                       .name = slice_of_string("s0"),
                                       .peer_address = slice_of_string("s0:1"),
                                       .api_address = slice_of_string("s0:3")}};

    (void)state;
    assert_int_equal(outcome_of_write(&held, &put), STATUS_OK);
    sim_fixture_close(&held.f);
}

/* Ask the follower for a change of itself. */
static enum status outcome_of_change(struct held *held, enum member_change_kind kind)
{
    struct member_change change = {.kind = kind};

    (void)snprintf(change.name, sizeof change.name, "s%u", held->follower); /* It fits. */
    cluster_ask_change(held->f.cluster, held->follower, &change);
    cluster_run(held->f.cluster, FAILOVER_MS);
    assert_int_equal(cluster_feature_level(held->f.cluster, held->follower), FEATURE_LEVEL_FIRST);
    return cluster_answer(held->f.cluster, held->follower);
}

static void member_changes_are_served(void **state)
{
    struct held held = open_held();

    (void)state;
    assert_int_equal(outcome_of_change(&held, MEMBER_CHANGE_DRAIN), STATUS_OK);
    assert_int_equal(outcome_of_change(&held, MEMBER_CHANGE_UNDRAIN), STATUS_OK);
    sim_fixture_close(&held.f);
}

static void the_leader_refuses_a_reserved_kind_of_change(void **state)
{
    struct held held = open_held();

    (void)state;
    for (unsigned kind = MEMBER_CHANGE_REPLACE + 1; kind < MEMBER_CHANGE_ACCEPT_TIME; kind++) {
        // NOLINTNEXTLINE(*.EnumCastOutOfRange): the reserved kinds have no names.
        assert_int_equal(outcome_of_change(&held, kind), STATUS_PERMISSION);
        assert_int_equal(cluster_change(held.f.cluster)->reason, MEMBER_REASON_VERSION);
    }
    sim_fixture_close(&held.f);
}

/* --- The warning --- */

/* Make standard error refer to @file. Returns what restore_stderr() needs. */
static int redirect_stderr(FILE *file)
{
    const int saved = dup(STDERR_FILENO);

    CHECK(file != NULL && saved >= 0);
    CHECK(dup2(fileno(file), STDERR_FILENO) == STDERR_FILENO);
    return saved;
}

static void restore_stderr(int saved)
{
    CHECK(dup2(saved, STDERR_FILENO) == STDERR_FILENO);
    CHECK(close(saved) == 0);
}

/* The log follows a redirection only if it was configured on a file, because it reopens a pipe. */
static void configure_log(void)
{
    FILE *file = tmpfile();
    const int saved = redirect_stderr(file);

    log_configure(LOG_WARN, LOG_FORMAT_TEXT);
    restore_stderr(saved);
    CHECK(fclose(file) == 0);
}

/* Run for @ms, and return how often the nodes log the warning. */
static unsigned count_warnings(struct sim_fixture *f, uint64_t ms)
{
    FILE *file = tmpfile();
    const int saved = redirect_stderr(file);
    char line[1024];
    unsigned n = 0;

    cluster_run(f->cluster, ms);
    restore_stderr(saved);
    assert_int_equal(fseek(file, 0, SEEK_SET), 0);
    while (fgets(line, sizeof line, file) != NULL) {
        n += strstr(line, WARNING) != NULL ? 1 : 0;
    }
    assert_int_equal(fclose(file), 0);
    return n;
}

static void each_follower_warns_once_after_five_seconds(void **state)
{
    struct held held = open_held();

    (void)state;
    assert_int_equal(count_warnings(&held.f, WARNING_MS - 10), 0);
    assert_int_equal(count_warnings(&held.f, AT_ONCE_MS), NODES - 1);
    assert_int_equal(count_warnings(&held.f, LONG_MS), 0);
    sim_fixture_close(&held.f);
}

/* The member executes the rise and reaches its target between two readings of the member table. */
static void a_member_that_executes_the_rise_late_does_not_warn(void **state)
{
    const struct cluster_options options = options_with_delay(DAY_MS);
    struct sim_fixture f = sim_fixture_open_with(&options);

    (void)state;
    cluster_calm(f.cluster);
    cluster_quiet(f.cluster, true);
    cluster_crash(f.cluster, ABSENT);
    cluster_run(f.cluster, FAILOVER_MS);
    cluster_slow_executor(f.cluster, ABSENT, WARNING_MS + FAILOVER_MS);
    cluster_restart(f.cluster, ABSENT);
    cluster_run(f.cluster, FAILOVER_MS);
    cluster_slow_executor(f.cluster, ABSENT, 0);
    assert_int_equal(cluster_feature_level(f.cluster, ABSENT), FEATURE_LEVEL_FIRST);

    assert_int_equal(count_warnings(&f, LONG_MS), 0);
    assert_all_ready_at(&f, FEATURE_LEVEL_BASE);
    sim_fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_base_level_waits_for_no_member_and_no_delay),
        cmocka_unit_test(a_member_that_missed_the_rise_can_receive_the_state),
        cmocka_unit_test(a_higher_level_waits_for_all_members_and_the_delay),
        cmocka_unit_test(a_node_is_not_ready_until_the_level_rises),
        cmocka_unit_test(writes_and_drafts_are_refused),
        cmocka_unit_test(reads_are_served),
        cmocka_unit_test(a_node_can_announce_itself),
        cmocka_unit_test(member_changes_are_served),
        cmocka_unit_test(the_leader_refuses_a_reserved_kind_of_change),
        cmocka_unit_test(each_follower_warns_once_after_five_seconds),
        cmocka_unit_test(a_member_that_executes_the_rise_late_does_not_warn),
    };

    configure_log();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
