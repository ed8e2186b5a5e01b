/* Signals for commands that clean up: which ones only set the flag, and which one kills. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/clock.h"
#include "tools/client/interruption.h"

static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};

/* The wait status of a process that gets the signal twice. It exits with 0 if it saw the flag. */
static int signal_twice(int number, uint64_t pause_ms)
{
    const pid_t pid = fork();
    int status;

    assert_true(pid >= 0);
    if (pid == 0) {
        (void)signal(number, SIG_DFL); /* The tests may run under nohup. */
        interruption_catch();
        (void)raise(number); /* Fails only for an unknown signal. */
        if (pause_ms > 0) {
            clock_sleep_ms(pause_ms);
        }
        (void)raise(number);
        _exit(interruption_check(NULL) == STATUS_CANCELED ? 0 : 1);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return status;
}

static void a_signal_that_is_delivered_twice_counts_once(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        assert_int_equal(signal_twice(numbers[i], 0), 0);
    }
}

static void a_later_signal_kills_the_process(void **state)
{
    const int status = signal_twice(SIGINT, 1100);

    (void)state;
    assert_true(WIFSIGNALED(status));
    assert_int_equal(WTERMSIG(status), SIGINT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_signal_that_is_delivered_twice_counts_once),
        cmocka_unit_test(a_later_signal_kills_the_process),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
