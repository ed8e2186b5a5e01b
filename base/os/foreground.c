#include "base/os/foreground.h"

#include <stdatomic.h>
#include <stdint.h>

#include "base/os/clock.h"

#define MS_NS UINT64_C(1000000)

static atomic_uint_least64_t held_until_ns;

/* The value of held_until_ns that this thread has last dealt with. */
static _Thread_local uint64_t seen_until_ns;
/* The time by which this thread's share will have covered all of its pauses. */
static _Thread_local uint64_t repaid_ns;

void foreground_note(void)
{
    atomic_store_explicit(&held_until_ns, clock_ns() + FOREGROUND_HOLD_MS * MS_NS,
                          memory_order_relaxed);
}

void foreground_yield(void)
{
    const uint64_t most_debt_ns = MS_NS * FOREGROUND_BURST_MS * (FOREGROUND_SHARE_PARTS - 1);
    uint64_t until_ns;

    while ((until_ns = atomic_load_explicit(&held_until_ns, memory_order_relaxed)) !=
           seen_until_ns) {
        const uint64_t now_ns = clock_ns();

        seen_until_ns = until_ns;
        if (until_ns <= now_ns || repaid_ns > now_ns + most_debt_ns) {
            return;
        }
        clock_sleep_ns(until_ns - now_ns);
        repaid_ns = (repaid_ns > now_ns ? repaid_ns : now_ns) +
                    (until_ns - now_ns) * FOREGROUND_SHARE_PARTS;
    }
}
