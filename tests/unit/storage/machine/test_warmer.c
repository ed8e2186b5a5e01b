/* The warmer's limits, and the warming of appends. */
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/os/clock.h"
#include "base/os/usage.h"
#include "storage/machine/warm_appends.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/storage/state.h"

#define SESSIONS 4000u
#define APPENDS  20u

static sem_t gate;
static atomic_uint n_done;

static void wait_at_gate(struct warmer_job *job, struct view *view)
{
    (void)job;
    (void)view;
    assert_int_equal(sem_wait(&gate), 0);
    assert_int_equal(sem_post(&gate), 0);
}

static void on_done(struct warmer_job *job)
{
    (void)job;
    n_done++;
}

static bool submit(struct warmer *warmer, struct warmer_job *job, size_t size_bytes)
{
    *job = (struct warmer_job){.touch = wait_at_gate, .on_done = on_done, .size_bytes = size_bytes};
    return warmer_submit(warmer, job);
}

static struct warmer *open_warmer(const struct state_fixture *f)
{
    n_done = 0;
    assert_int_equal(sem_init(&gate, 0, 0), 0);
    return warmer_open(f->store, "warm");
}

static void close_warmer(struct warmer *warmer)
{
    assert_int_equal(sem_post(&gate), 0);
    warmer_close(warmer);
    assert_int_equal(sem_destroy(&gate), 0);
}

static void a_state_that_fits_in_memory_is_not_warmed(void **state)
{
    struct warmer *warmer = open_warmer(*state);
    struct warmer_job job;

    assert_false(submit(warmer, &job, 0));

    close_warmer(warmer);
    assert_int_equal(n_done, 0);
}

static void jobs_are_limited_and_all_are_done_at_the_close(void **state)
{
    struct warmer_job jobs[WARMER_JOBS + 1];
    struct warmer *warmer;

    state_make_cold(*state);
    warmer = open_warmer(*state);

    assert_true(submit(warmer, &jobs[0], WARMER_BYTES));
    assert_false(submit(warmer, &jobs[1], 1));
    for (unsigned i = 1; i <= WARMER_JOBS; i++) {
        assert_int_equal(submit(warmer, &jobs[i], 0), i < WARMER_JOBS);
    }

    close_warmer(warmer);
    assert_int_equal(n_done, WARMER_JOBS);
}

static void a_use_is_recent_for_a_limited_time(void **state)
{
    const uint64_t hash = 0x123456789abcdef0;
    struct warmer *warmer = open_warmer(*state);
    uint64_t now_ms = UINT32_MAX - 5;

    assert_false(warmer_note_use(warmer, hash, now_ms));
    now_ms += WARMER_RECENT_MS;
    assert_true(warmer_note_use(warmer, hash, now_ms));
    now_ms += WARMER_RECENT_MS + 1;
    assert_false(warmer_note_use(warmer, hash, now_ms));
    assert_false(warmer_note_use(warmer, hash ^ 1ull << 40, now_ms));

    close_warmer(warmer);
}

/* Make the next entry, which appends to the sessions @first, @first + @stride, and so on. */
static void make_appends(struct state_fixture *f, unsigned first, unsigned stride)
{
    struct new_event event = {.type = slice_of_string("t"), .data = slice_of_string("1")};
    struct operation operations[APPENDS];
    const struct command command = {.ns = slice_of_string("default"),
                                    .is_transaction = true,
                                    .n_operations = APPENDS,
                                    .operations = operations};
    char ids[APPENDS][16];

    for (unsigned i = 0; i < APPENDS; i++) {
        (void)snprintf(ids[i], sizeof ids[i], "s%05u", first + i * stride);
        operations[i] = (struct operation){.kind = OPERATION_EVENTS_APPEND,
                                           .append = {.session_id = slice_of_string(ids[i]),
                                                      .has_create = true,
                                                      .n_events = 1,
                                                      .events = &event}};
    }
    state_make_entry(f, &command, 1);
}

/* A job of the largest size is accepted only when all others are done. */
static void finish_jobs(struct warmer *warmer)
{
    uint64_t until_ms = clock_ms() + PATIENCE_MS;
    struct warmer_job job;

    while (!submit(warmer, &job, WARMER_BYTES)) {
        assert_true(clock_ms() < until_ms);
        clock_sleep_ms(1);
    }
    close_warmer(warmer);
}

static void warmed_appends_execute_without_a_fault_per_session(void **state)
{
    struct state_fixture *f = *state;
    struct warmer *warmer;
    uint64_t faults;

    state_make_cold(f);
    for (unsigned i = 0; i < SESSIONS; i += APPENDS) {
        make_appends(f, i, 1);
        state_execute_entry(f);
    }
    state_flush(f);
    store_drop_cache(f->store);
    make_appends(f, 0, SESSIONS / APPENDS);
    warmer = open_warmer(f);

    warm_appends(warmer, f->index + 1, slice_of_string("not an entry"));
    warm_appends(warmer, f->index + 1, buffer_slice(&f->entry));
    finish_jobs(warmer);
    faults = usage_thread_major_faults();
    state_execute_entry(f);

    assert_in_range(usage_thread_major_faults() - faults, 0, APPENDS / 2);
    assert_int_equal(state_counters(f).events, SESSIONS + APPENDS);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, state_setup, state_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_state_that_fits_in_memory_is_not_warmed),
        TEST(jobs_are_limited_and_all_are_done_at_the_close),
        TEST(a_use_is_recent_for_a_limited_time),
        TEST(warmed_appends_execute_without_a_fault_per_session),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
