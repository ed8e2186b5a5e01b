/* The times of schedules, as leaders find them out and nodes execute them: two nodes with a clock
 * of their own, on which hours pass at once. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "base/os/zone.h"
#include "raft/protocols/timekeeper.h"
#include "storage/tasks/task_view.h"
#include "tests/lib/storage/state.h"

#define MINUTE_MS 60000ull
#define HOUR_MS   (60 * MINUTE_MS)
#define DAY_MS    (24 * HOUR_MS)
#define NODES     2u

struct nodes {
    uint64_t ahead_ms; /* Of the time by which schedules run. */
    struct state_fixture *states[NODES];
    struct timekeeper *keepers[NODES];
    unsigned leader;
    uint64_t term;
    uint64_t now_ms;
};

/* The files of time zones on this node are old: they know of no summer time. */
static bool has_old_zones;
/* It has none. */
static bool lacks_zones;

enum status __real_zone_open(const char *directory, struct slice name, struct zone *zone);
enum status __wrap_zone_open(const char *directory, struct slice name, struct zone *zone);
enum status __wrap_zone_open(const char *directory, struct slice name, struct zone *zone)
{
    if (lacks_zones) {
        return STATUS_NOT_FOUND;
    }
    return __real_zone_open(directory, has_old_zones ? slice_of_string("Etc/GMT-1") : name, zone);
}

/* --- Nodes --- */

static void lead(struct nodes *nodes, unsigned leader)
{
    timekeeper_lead(nodes->keepers[nodes->leader], 0);
    nodes->leader = leader;
    timekeeper_lead(nodes->keepers[leader], ++nodes->term);
}

static int setup(void **state)
{
    struct nodes *nodes = calloc(1, sizeof *nodes);

    assert_non_null(nodes);
    for (unsigned i = 0; i < NODES; i++) {
        nodes->states[i] = state_new();
        nodes->keepers[i] = timekeeper_open(nodes->states[i]->store);
    }
    nodes->now_ms = STATE_START_MS;
    lead(nodes, 0);
    has_old_zones = false;
    lacks_zones = false;
    *state = nodes;
    return 0;
}

static int teardown(void **state)
{
    struct nodes *nodes = *state;

    for (unsigned i = 0; i < NODES; i++) {
        timekeeper_close(nodes->keepers[i]);
        state_free(nodes->states[i]);
    }
    free(nodes);
    return 0;
}

static void restart(struct nodes *nodes)
{
    for (unsigned i = 0; i < NODES; i++) {
        timekeeper_close(nodes->keepers[i]);
        state_flush(nodes->states[i]);
        state_reopen(nodes->states[i]);
        nodes->keepers[i] = timekeeper_open(nodes->states[i]->store);
    }
    lead(nodes, nodes->leader);
}

static void execute(struct nodes *nodes, const struct command *command)
{
    for (unsigned i = 0; i < NODES; i++) {
        nodes->states[i]->now_ms = nodes->now_ms;
        (void)state_execute(nodes->states[i], command);
        state_commit(nodes->states[i]);
    }
}

/* What the leader wants to have executed; false: nothing. */
static bool look(struct nodes *nodes, struct buffer *command)
{
    struct timekeeper *keeper = nodes->keepers[nodes->leader];

    timekeeper_set_time(keeper, nodes->now_ms + nodes->ahead_ms, nodes->now_ms);
    timekeeper_look(keeper, nodes->now_ms);
    return timekeeper_take(keeper, nodes->now_ms, command);
}

static void execute_bytes(struct nodes *nodes, const struct buffer *bytes)
{
    struct command command;

    assert_int_equal(command_decode(buffer_slice(bytes), &command, NULL), STATUS_OK);
    execute(nodes, &command);
    command_close(&command);
}

static void pass(struct nodes *nodes, uint64_t ms)
{
    struct buffer command = BUFFER_EMPTY;

    nodes->now_ms += ms;
    while (look(nodes, &command)) {
        execute_bytes(nodes, &command);
        buffer_clear(&command);
    }
    buffer_close(&command);
}

/* --- Schedules and their tasks --- */

static void put(struct nodes *nodes, const char *cron, const char *zone)
{
    const struct new_task task = {.id = slice_of_string("s"),
                                  .agent_id = slice_of_string("a"),
                                  .payload = slice_of_string("1"),
                                  .parallel = 1,
                                  .max_attempts = 1,
                                  .retention_ms = DAY_MS};
    struct buffer encoded = BUFFER_EMPTY;
    struct operation operation = {.kind = OPERATION_SCHEDULE_PUT,
                                  .schedule = {.id = slice_of_string("s"),
                                               .cron = slice_of_string(cron),
                                               .time_zone = slice_of_string(zone)}};
    const struct command command = {
        .ns = slice_of_string("default"), .n_operations = 1, .operations = &operation};

    new_task_encode(&task, &encoded);
    operation.schedule.task = buffer_slice(&encoded);
    execute(nodes, &command);
    buffer_close(&encoded);
}

static bool add_time(void *data, const struct task_row *row)
{
    struct buffer *times = data;

    buffer_append_slice(times, slice_from(row->id, strlen("s@")));
    buffer_append_byte(times, ' ');
    return true;
}

/* The times that have had a task, with a space behind each; ends with NUL. */
static struct buffer times_of(struct nodes *nodes)
{
    const struct task_filter filter = {.agent_id = slice_of_string("a")};
    struct state_fixture *f = nodes->states[0];
    struct buffer position = BUFFER_EMPTY;
    struct buffer times = BUFFER_EMPTY;
    uint64_t ns = state_default_id(f);
    struct view *view = state_view(f);

    do {
        assert_int_equal(view_tasks(view, ns, &filter, &position, add_time, &times), STATUS_OK);
    } while (position.size > 0);
    state_view_end(f);
    buffer_append_byte(&times, '\0');
    return times;
}

static void expect_times(struct nodes *nodes, const char *expected)
{
    struct buffer times = times_of(nodes);

    assert_string_equal((const char *)times.data, expected);
    buffer_close(&times);
}

static void expect_equal_states(struct nodes *nodes)
{
    uint64_t first[2];
    uint64_t second[2];

    state_hash(nodes->states[0], first);
    state_hash(nodes->states[1], second);
    assert_memory_equal(first, second, sizeof first);
}

/* --- The tests --- */

/* The state begins at 22:13:20. */
static void workers_that_put_it_at_each_start_change_no_time(void **state)
{
    struct nodes *nodes = *state;

    for (unsigned i = 0; i < 20; i++) {
        for (unsigned worker = 0; worker < 10; worker++) {
            put(nodes, "*/30 * * * *", "UTC");
            pass(nodes, 37000);
        }
    }
    expect_times(nodes, "2023-11-14T22:30:00Z 2023-11-14T23:00:00Z 2023-11-14T23:30:00Z "
                        "2023-11-15T00:00:00Z ");
}

static void after_a_time_in_the_future_it_is_planned_again(void **state)
{
    struct nodes *nodes = *state;

    put(nodes, "*/30 * * * *", "UTC");
    pass(nodes, 1000);
    nodes->ahead_ms = 365 * DAY_MS;
    pass(nodes, 1000);
    nodes->ahead_ms = 0;
    pass(nodes, 1000);
    pass(nodes, 20 * MINUTE_MS);
    expect_times(nodes, "2024-11-13T22:00:00Z 2023-11-14T22:30:00Z ");
}

static void a_new_leader_plans_it_again_but_not_for_its_last_time(void **state)
{
    struct nodes *nodes = *state;

    put(nodes, "*/30 * * * *", "UTC");
    pass(nodes, 1000);
    nodes->ahead_ms = 20 * MINUTE_MS;
    pass(nodes, 1000);
    nodes->ahead_ms = 0;
    lead(nodes, 1);
    for (unsigned i = 0; i < 5; i++) {
        pass(nodes, 10 * MINUTE_MS);
    }
    expect_times(nodes, "2023-11-14T22:30:00Z 2023-11-14T23:00:00Z ");
}

/* Its last command is lost, or executed; and that is so before its successor has looked, or after.
 */
static void a_leader_that_dies_at_its_time_leaves_one_task(void **state)
{
    struct nodes *nodes = *state;

    put(nodes, "@every 1m", "UTC");
    pass(nodes, 1000);
    for (unsigned i = 0; i < 4; i++) {
        bool is_executed = i % 2 == 0;
        bool is_late = i < 2;
        struct buffer first = BUFFER_EMPTY;
        struct buffer second = BUFFER_EMPTY;

        nodes->now_ms += MINUTE_MS;
        assert_true(look(nodes, &first));
        lead(nodes, 1 - nodes->leader);
        if (is_executed && !is_late) {
            execute_bytes(nodes, &first);
        }
        assert_int_equal(look(nodes, &second), !is_executed || is_late);
        if (is_executed && is_late) {
            execute_bytes(nodes, &first);
        }
        if (second.size > 0) {
            execute_bytes(nodes, &second);
        }
        buffer_close(&first);
        buffer_close(&second);
    }
    expect_times(nodes, "2023-11-14T22:14:21Z 2023-11-14T22:15:21Z 2023-11-14T22:16:21Z "
                        "2023-11-14T22:17:21Z ");
    expect_equal_states(nodes);
}

static void after_two_weeks_off_the_last_time_is_made_up(void **state)
{
    struct nodes *nodes = *state;

    put(nodes, "0 9 * * *", "UTC");
    pass(nodes, HOUR_MS);
    pass(nodes, 12 * HOUR_MS);
    nodes->now_ms += 14 * DAY_MS;
    restart(nodes);
    for (unsigned i = 0; i < 24; i++) {
        pass(nodes, HOUR_MS);
    }
    expect_times(nodes, "2023-11-15T09:00:00Z 2023-11-29T09:00:00Z 2023-11-30T09:00:00Z ");
}

/* A year with both clock changes. Who leads changes all the time, so that a time was mostly found
 * by the other node. */
static void each_day_has_one_task_though_nodes_know_other_clock_changes(void **state)
{
    static const char *const crons[] = {"30 2 * * *", "0 9 * * *"};
    struct nodes *nodes = *state;

    for (size_t i = 0; i < sizeof crons / sizeof *crons; i++) {
        struct buffer times;
        const char *time;
        unsigned n = 0;
        char day[11] = "";

        put(nodes, crons[i], "Europe/Berlin");
        for (unsigned hour = 0; hour < 366 * 24; hour++) {
            lead(nodes, 1 - nodes->leader);
            has_old_zones = nodes->leader == 1;
            pass(nodes, HOUR_MS);
        }
        times = times_of(nodes);
        for (time = (const char *)times.data; *time != '\0'; time = strchr(time, ' ') + 1, n++) {
            assert_true(strncmp(time, day, 10) > 0);
            (void)snprintf(day, sizeof day, "%.10s", time);
        }
        assert_int_equal(n, 366 * (i + 1));
        buffer_close(&times);
    }
    expect_equal_states(nodes);
}

/* With such a zone in TZ, the C library's times in UTC are 27 s early. */
static void ids_of_tasks_do_not_count_leap_seconds(void **state)
{
    struct nodes *nodes = *state;

    assert_int_equal(setenv("TZ", "right/UTC", 1), 0);
    tzset();
    put(nodes, "0 9 * * *", "right/Europe/Berlin");
    pass(nodes, HOUR_MS);
    pass(nodes, 12 * HOUR_MS);
    assert_int_equal(unsetenv("TZ"), 0);
    expect_times(nodes, "2023-11-15T08:00:00Z ");
}

static void a_leader_reports_a_zone_while_it_lacks_it(void **state)
{
    struct nodes *nodes = *state;
    char zone[MEMBER_TIME_ZONE_BYTES + 1];

    lacks_zones = true;
    put(nodes, "0 9 * * *", "Europe/Berlin");
    pass(nodes, MINUTE_MS);
    timekeeper_missing_zone(nodes->keepers[nodes->leader], zone);
    assert_string_equal(zone, "Europe/Berlin");

    lacks_zones = false;
    pass(nodes, MINUTE_MS);
    timekeeper_missing_zone(nodes->keepers[nodes->leader], zone);
    assert_string_equal(zone, "");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(workers_that_put_it_at_each_start_change_no_time),
        TEST(after_a_time_in_the_future_it_is_planned_again),
        TEST(a_new_leader_plans_it_again_but_not_for_its_last_time),
        TEST(a_leader_that_dies_at_its_time_leaves_one_task),
        TEST(after_two_weeks_off_the_last_time_is_made_up),
        TEST(each_day_has_one_task_though_nodes_know_other_clock_changes),
        TEST(ids_of_tasks_do_not_count_leap_seconds),
        TEST(a_leader_reports_a_zone_while_it_lacks_it),
    };

    return cmocka_run_group_tests_name("schedule_times", tests, NULL, NULL);
}
