/* Tasks that wait or run for hours, while the node restarts and others would take them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/raft/lease_fixture.h"

#define POLL_MS 5000u
#define HOUR_MS 3600000u

/* All poll while time goes on. */
static void work_on(struct lease_fixture *f, struct lease_worker *workers, unsigned n, uint64_t ms)
{
    for (uint64_t end_ms = f->state->now_ms + ms; f->state->now_ms < end_ms;) {
        for (unsigned i = 0; i < n; i++) {
            lease_poll(f, &workers[i]);
        }
        lease_pass(f, POLL_MS);
    }
}

static void a_task_due_in_six_hours_runs_once_whatever_restarts(void **state)
{
    struct lease_fixture *f = *state;
    struct lease_worker worker = lease_register(f, "w");

    lease_create_task(f, "t", 6 * HOUR_MS);
    for (unsigned hour = 0; hour < 6; hour++) {
        work_on(f, &worker, 1, HOUR_MS);
        assert_string_equal(worker.task, "");
        lease_restart(f);
    }
    lease_poll(f, &worker);
    assert_string_equal(worker.task, "t");
    lease_restart(f);
    lease_complete(f, &worker);
    for (unsigned hour = 0; hour < 7; hour++) {
        work_on(f, &worker, 1, HOUR_MS);
        assert_string_equal(worker.task, "");
        lease_restart(f);
    }
    assert_int_equal(lease_task(f, "t").attempt, 1);
}

static void a_task_of_three_hours_is_given_to_one_worker(void **state)
{
    struct lease_fixture *f = *state;
    struct lease_worker workers[3] = {lease_register(f, "w1"), lease_register(f, "w2"),
                                      lease_register(f, "w3")};
    uint64_t epoch;

    lease_create_task(f, "t", 0);
    lease_poll(f, &workers[0]);
    assert_string_equal(workers[0].task, "t");
    epoch = workers[0].task_epoch;
    work_on(f, workers, 3, 3 * HOUR_MS);
    assert_string_equal(workers[0].task, "t");
    assert_string_equal(workers[1].task, "");
    assert_string_equal(workers[2].task, "");
    assert_int_equal(lease_task(f, "t").epoch, epoch);
    lease_complete(f, &workers[0]);
    assert_int_equal(lease_task(f, "t").attempt, 1);
    assert_int_equal(f->n_ended, 0);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, lease_fixture_setup, lease_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_task_due_in_six_hours_runs_once_whatever_restarts),
        TEST(a_task_of_three_hours_is_given_to_one_worker),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
