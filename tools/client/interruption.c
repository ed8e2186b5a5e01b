#include "tools/client/interruption.h"

#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/core/check.h"

static atomic_bool is_interrupted;

static void on_signal(int number)
{
    (void)number;
    atomic_store(&is_interrupted, true);
}

void interruption_catch(void)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    const struct sigaction action = {.sa_handler = on_signal,
                                     .sa_flags = (int)(SA_RESETHAND | SA_RESTART)};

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
    return atomic_load(&is_interrupted) ? error_set(error, STATUS_CANCELED, "interrupted")
                                        : STATUS_OK;
}
