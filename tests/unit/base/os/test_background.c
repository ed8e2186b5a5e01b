/* A background thread sleeps between its turns, and ends when it is stopped. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/os/clock.h"
#include "base/os/thread.h"

#define DAY_MS UINT64_C(86400000)

struct sleeper {
    struct background background;
    uint64_t sleep_ms;
    atomic_uint n_turns;
    bool has_ended;
};

static void *run(void *data)
{
    struct sleeper *sleeper = data;

    do {
        atomic_fetch_add(&sleeper->n_turns, 1);
    } while (background_sleep(&sleeper->background, sleeper->sleep_ms));
    sleeper->has_ended = !background_sleep(&sleeper->background, DAY_MS);
    return NULL;
}

static void run_and_stop(struct sleeper *sleeper, unsigned n_turns)
{
    assert_int_equal(background_start(&sleeper->background, "test", run, sleeper, NULL), STATUS_OK);
    while (atomic_load(&sleeper->n_turns) < n_turns) {
        clock_sleep_ms(1);
    }
    assert_false(background_is_stopping(&sleeper->background));
    background_stop(&sleeper->background);
    assert_true(background_is_stopping(&sleeper->background));
    assert_true(sleeper->has_ended);
}

static void it_takes_turns_until_it_is_stopped(void **state)
{
    struct sleeper sleeper = {.sleep_ms = 1};

    (void)state;
    run_and_stop(&sleeper, 3);
}

static void a_stop_interrupts_the_sleep(void **state)
{
    struct sleeper sleeper = {.sleep_ms = DAY_MS};

    (void)state;
    run_and_stop(&sleeper, 1);
    assert_int_equal(atomic_load(&sleeper.n_turns), 1);
}

static void a_stop_before_the_start_or_after_the_end_does_nothing(void **state)
{
    struct sleeper sleeper = {.sleep_ms = DAY_MS};

    (void)state;
    background_stop(&sleeper.background);
    run_and_stop(&sleeper, 1);
    background_stop(&sleeper.background);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_takes_turns_until_it_is_stopped),
        cmocka_unit_test(a_stop_interrupts_the_sleep),
        cmocka_unit_test(a_stop_before_the_start_or_after_the_end_does_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
