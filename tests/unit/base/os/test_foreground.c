/* Background work pauses for the clients, within its share. The clock is the test's own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include <cmocka.h>

#include "base/os/foreground.h"

#define MS_NS     UINT64_C(1000000)
#define SECOND_NS UINT64_C(1000000000)

static uint64_t now_ns;
static uint64_t paused_ns;
static bool are_clients_busy; /* They use the disk again during each pause. */

int clock_gettime(clockid_t clock, struct timespec *time)
{
    (void)clock;
    *time = (struct timespec){(time_t)(now_ns / SECOND_NS), (long)(now_ns % SECOND_NS)};
    return 0;
}

int nanosleep(const struct timespec *time, struct timespec *left)
{
    (void)left;
    paused_ns += (uint64_t)time->tv_nsec;
    now_ns += (uint64_t)time->tv_nsec;
    if (are_clients_busy) {
        foreground_note();
    }
    return 0;
}

static int after_an_idle_second(void **state)
{
    (void)state;
    now_ns += SECOND_NS;
    paused_ns = 0;
    are_clients_busy = false;
    return 0;
}

static void without_clients_nothing_pauses(void **state)
{
    (void)state;
    foreground_yield();
    foreground_note();
    now_ns += FOREGROUND_HOLD_MS * MS_NS;
    foreground_yield();
    assert_int_equal(paused_ns, 0);
}

static void a_pause_lasts_for_the_rest_of_the_hold(void **state)
{
    (void)state;
    foreground_note();
    now_ns += FOREGROUND_HOLD_MS * MS_NS - 1;
    foreground_yield();
    foreground_yield();
    assert_int_equal(paused_ns, 1);
}

static void under_full_load_the_work_keeps_its_share(void **state)
{
    const uint64_t start_ns = now_ns;

    (void)state;
    are_clients_busy = true;
    foreground_note();
    foreground_yield();
    assert_int_equal(paused_ns, (FOREGROUND_BURST_MS + FOREGROUND_HOLD_MS) * MS_NS);
    while (now_ns < start_ns + 10 * SECOND_NS) {
        now_ns += MS_NS / 10;
        foreground_note();
        foreground_yield();
    }
    assert_in_range(paused_ns * FOREGROUND_SHARE_PARTS * 100 / (now_ns - start_ns), 99, 100);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup(test, after_an_idle_second)
    const struct CMUnitTest tests[] = {
        TEST(without_clients_nothing_pauses),
        TEST(a_pause_lasts_for_the_rest_of_the_hold),
        TEST(under_full_load_the_work_keeps_its_share),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
