#include "tests/lib/base/patience.h"

#include <stdio.h>
#include <stdlib.h>

#define MOST_ROUNDS 10000
#define PAUSE_MS    10

bool await_condition(condition_cb condition, void *data)
{
    return wait_until(condition, data, PATIENCE_MS);
}

struct patience patience_start(void)
{
    return (struct patience){.end_ms = now_ms() + PATIENCE_MS};
}

bool patience_is_left(struct patience *patience, uint64_t progress)
{
    if (progress != patience->progress) {
        *patience = patience_start();
        patience->progress = progress;
    }
    return now_ms() < patience->end_ms;
}

bool patience_pause(struct patience *patience, uint64_t progress)
{
    pause_ms(PAUSE_MS);
    return patience_is_left(patience, progress);
}

unsigned test_rounds(unsigned few, unsigned many)
{
    const char *given = getenv("HOLDFAST_TEST_ROUNDS");
    unsigned long factor;
    char *end;

    if (given == NULL) {
        return few;
    }
    factor = strtoul(given, &end, 10);
    if (*end != '\0' || factor > MOST_ROUNDS) {
        (void)fprintf(stderr, "HOLDFAST_TEST_ROUNDS must be a number from 0 to %d\n", MOST_ROUNDS);
        exit(2);
    }
    return factor == 0 ? few : (unsigned)factor * many;
}

bool test_is_full(void)
{
    return test_rounds(0, 1) > 0;
}
