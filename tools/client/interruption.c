#include "tools/client/interruption.h"

#include <signal.h>
#include <stdatomic.h>
#include <stddef.h>

#include "base/core/check.h"
#include "base/os/clock.h"

/* Further signals within this time of the first one are ignored, because one event can send two:
 * a closed terminal sends SIGHUP through both the shell and the kernel, and timeout(1) signals both
 * its child and the process group. */
#define SAME_EVENT_MS 1000u

/* From this time on, another signal kills the process. 0 until the first signal arrives. */
static _Atomic uint64_t kills_from_ms;

static void on_signal(int number)
{
    const uint64_t now_ms = clock_ms(); /* Async-signal-safe: only calls clock_gettime(). */
    uint64_t from_ms = 0;

    if (!atomic_compare_exchange_strong(&kills_from_ms, &from_ms, now_ms + SAME_EVENT_MS) &&
        now_ms >= from_ms) {
        (void)signal(number, SIG_DFL); /* signal() and raise() fail only for an invalid signal. */
        (void)raise(number);
    }
}

void interruption_catch(void)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};

    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        struct sigaction before;

        CHECK(sigaction(numbers[i], NULL, &before) == 0);
        if (before.sa_handler != SIG_IGN) {
            CHECK(sigaction(numbers[i], &action, NULL) == 0);
        }
    }
}

enum status interruption_check(struct error *error)
{
    return atomic_load(&kills_from_ms) != 0 ? error_set(error, STATUS_CANCELED, "interrupted")
                                            : STATUS_OK;
}

bool interruption_is_canceled(void *data)
{
    (void)data;
    return interruption_check(NULL) != STATUS_OK;
}
