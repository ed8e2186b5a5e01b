#include "daemon/signals.h"

#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/os/clock.h"
#include "base/os/log.h"
#include "base/os/thread.h"
#include "daemon/sentry/sentry.h"

static sigset_t awaited;
static atomic_bool is_guarded;

void signals_block(void)
{
    static const int numbers[] = {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2};
    struct sigaction ignore = {.sa_handler = SIG_IGN};

    CHECK(sigemptyset(&awaited) == 0);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        CHECK(sigaddset(&awaited, numbers[i]) == 0);
    }
    CHECK(pthread_sigmask(SIG_SETMASK, &awaited, NULL) == 0); /* Replaces the inherited mask. */
    CHECK(sigaction(SIGPIPE, &ignore, NULL) == 0);
    CHECK(sigaction(SIGXFSZ, &ignore, NULL) == 0); /* Oversized writes then fail with EFBIG. */
}

static bool is_end(int number)
{
    return number == SIGTERM || number == SIGINT;
}

static void *guard(void *data)
{
    int number = 0;

    (void)data;
    thread_set_name("guard");
    while (atomic_load(&is_guarded)) {
        CHECK(sigwait(&awaited, &number) == 0);
        if (is_end(number)) {
            log_info("daemon", "stopped during startup signal=%d", number);
            sentry_note_stop();
            _exit(EXIT_SUCCESS); /* Exit at once: a pending DNS lookup cannot be canceled. */
        }
    }
    return NULL;
}

enum status signals_guard_start(struct signals_guard *started, struct error *error)
{
    atomic_store(&is_guarded, true);
    return thread_start(&started->thread, "guard", guard, NULL, error);
}

void signals_guard_stop(struct signals_guard *started)
{
    atomic_store(&is_guarded, false);
    (void)pthread_kill(started->thread, SIGUSR1); /* Wake the thread, unless it has exited. */
    CHECK(pthread_join(started->thread, NULL) == 0);
}

/* Returns the next signal, or SIGNALS_TIMEOUT at @until_ms. */
static int wait_until(uint64_t until_ms)
{
    for (;;) {
        uint64_t now_ms = clock_ms();
        uint64_t rest_ms = until_ms > now_ms ? until_ms - now_ms : 0;
        const struct timespec rest = {.tv_sec = (time_t)(rest_ms / 1000),
                                      .tv_nsec = (long)(rest_ms % 1000 * 1000000)};
        int number = sigtimedwait(&awaited, NULL, &rest);

        if (number > 0) {
            return number;
        }
        if (errno == EAGAIN && rest_ms == 0) {
            return SIGNALS_TIMEOUT;
        }
        CHECK(errno == EAGAIN || errno == EINTR);
    }
}

int signals_wait(unsigned limit_s, bool (*is_over)(void *data), void *data)
{
    uint64_t until_ms = clock_ms() + limit_s * 1000ull;

    while (!is_over(data)) {
        int number = wait_until(until_ms);

        if (is_over(data)) {
            if (is_end(number)) {
                /* Resend the consumed signal, so that a restart does not lose it. */
                CHECK(kill(getpid(), number) == 0);
            }
            return 0;
        }
        if (number == SIGNALS_TIMEOUT) {
            return number;
        }
        if (is_end(number)) {
            return number;
        }
        log_info("daemon",
                 "ignoring signal=%d ({signal_name}%s): settings are only read at startup", number,
                 strsignal(number));
    }
    return 0;
}

static void on_limit(int number)
{
    (void)number;
    log_write_in_handler(LOG_WARN,
                         "a component did not stop in time; exiting without waiting for it");
    _exit(EXIT_SUCCESS);
}

void signals_limit_end(unsigned limit_ms)
{
    const struct itimerval limit = {
        .it_value = {.tv_sec = limit_ms / 1000, .tv_usec = limit_ms % 1000 * 1000}};
    struct sigaction action = {.sa_handler = on_limit};
    struct itimerval earlier;

    CHECK(getitimer(ITIMER_REAL, &earlier) == 0);
    if (timerisset(&earlier.it_value) && timercmp(&earlier.it_value, &limit.it_value, <)) {
        return;
    }
    CHECK(sigaction(SIGALRM, &action, NULL) == 0);
    CHECK(setitimer(ITIMER_REAL, &limit, NULL) == 0);
}
