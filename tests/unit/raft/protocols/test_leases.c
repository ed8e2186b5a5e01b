/* Leases under a leader that looks for those that end: a renewal counts until the end is in the
 * log, and many that end together do it in small steps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "raft/protocols/lease_table.h"
#include "raft/protocols/timekeeper.h"
#include "storage/schema/keys.h"
#include "storage/schema/origin.h"
#include "tests/lib/raft/lease_fixture.h"

#define MANY         100000u
#define MOST_IN_STEP 100u

/* Time goes on until the leader has found a lease to end; nothing is proposed yet. */
static void pass_to_end(struct lease_fixture *f)
{
    uint64_t end_ms = f->state->now_ms + LEASE_MS + LEASE_GRACE_MS;
    struct buffer none = BUFFER_EMPTY;

    state_commit(f->state);
    timekeeper_look(f->keeper, f->state->now_ms);
    while (f->state->now_ms < end_ms) {
        assert_false(timekeeper_take(f->keeper, f->state->now_ms, &none));
        f->state->now_ms += 50;
        timekeeper_look(f->keeper, f->state->now_ms);
    }
    buffer_close(&none);
}

static void a_renewal_counts_until_the_end_of_the_lease_is_proposed(void **state)
{
    struct lease_fixture *f = *state;
    struct lease_worker worker = lease_register(f, "w");
    struct buffer command = BUFFER_EMPTY;

    pass_to_end(f);
    (void)timekeeper_renew(f->keeper, &worker.epoch, 1, f->state->now_ms);
    assert_false(timekeeper_take(f->keeper, f->state->now_ms, &command));
    buffer_close(&command);
}

static void who_renews_a_lease_behind_its_end_is_told(void **state)
{
    struct lease_fixture *f = *state;
    struct lease_worker worker = lease_register(f, "w");
    struct buffer command = BUFFER_EMPTY;

    assert_false(timekeeper_renew(f->keeper, &worker.epoch, 1, f->state->now_ms));
    pass_to_end(f);
    assert_true(timekeeper_take(f->keeper, f->state->now_ms, &command));
    assert_true(timekeeper_renew(f->keeper, &worker.epoch, 1, f->state->now_ms));
    assert_false(timekeeper_renew(f->keeper, &worker.epoch, 1, f->state->now_ms));
    buffer_close(&command);
}

/* They are not renewed by it, or those of dead workers would never end on a busy machine. */
static void short_pauses_of_the_leader_are_added_to_leases(void **state)
{
    struct lease_fixture *f = *state;
    const uint64_t begin_ms = f->state->now_ms;
    const unsigned pause_ms = 300;
    unsigned n_pauses = 0;

    (void)lease_register(f, "w");
    lease_pass(f, 1000);
    while (f->n_ended == 0) {
        assert_true(f->state->now_ms < begin_ms + 2ull * LEASE_MS);
        f->state->now_ms += pause_ms;
        n_pauses++;
        lease_pass(f, 1000);
    }
    assert_true(f->state->now_ms >= begin_ms + LEASE_MS + (uint64_t)(n_pauses - 1) * pause_ms);
}

static void jump(struct lease_fixture *f)
{
    const struct operation begin = {OPERATION_IMPORT_BEGIN,
                                    .import_begin = {.name = slice_of_string("new"),
                                                     .mode = IMPORT_REPLACE,
                                                     .is_foreign = true}};

    assert_int_equal(state_operate(f->state, &begin).result.revision,
                     origin_time_steps(f->state->now_ms));
}

/* An import into another namespace neither shortens nor extends a lease, nor hides a later one. */
static void leases_end_on_time_across_a_jump_of_the_revision(void **state)
{
    struct lease_fixture *f = *state;
    const uint64_t margin_ms = 500;
    const uint64_t apart_ms = 5000;

    (void)lease_register(f, "before");
    lease_pass(f, apart_ms);
    jump(f);
    (void)lease_register(f, "after");
    lease_pass(f, LEASE_MS - apart_ms);
    assert_int_equal(f->n_ended, 0);
    lease_pass(f, LEASE_GRACE_MS + margin_ms);
    assert_int_equal(f->n_ended, 1);
    jump(f);
    lease_pass(f, apart_ms - LEASE_GRACE_MS - margin_ms);
    assert_int_equal(f->n_ended, 1);
    lease_pass(f, LEASE_GRACE_MS + margin_ms);
    assert_int_equal(f->n_ended, 2);
    assert_int_equal(state_count(f->state, KEY_LEASE), 0);
}

/* 100 000 of them: between two commands, what others write has its turn. */
static void leases_that_end_together_end_in_small_steps(void **state)
{
    struct lease_fixture *f = *state;
    const uint64_t begin_ms = f->state->now_ms;
    char id[16];

    for (unsigned i = 0; i < MANY; i++) {
        (void)snprintf(id, sizeof id, "w%u", i); /* Fits. */
        (void)lease_register(f, id);
    }
    lease_pass(f, LEASE_MS);
    assert_int_equal(f->n_ended, 0);
    while (f->n_ended < MANY) {
        lease_pass(f, 100);
        assert_true(f->state->now_ms < begin_ms + 10 * LEASE_MS);
    }
    assert_int_equal(f->n_ended, MANY); /* Each once. */
    assert_true(f->n_steps >= MANY / MOST_IN_STEP);
    assert_int_equal(state_count(f->state, KEY_LEASE), 0);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, lease_fixture_setup, lease_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_renewal_counts_until_the_end_of_the_lease_is_proposed),
        TEST(who_renews_a_lease_behind_its_end_is_told),
        TEST(short_pauses_of_the_leader_are_added_to_leases),
        TEST(leases_end_on_time_across_a_jump_of_the_revision),
        TEST(leases_that_end_together_end_in_small_steps),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
