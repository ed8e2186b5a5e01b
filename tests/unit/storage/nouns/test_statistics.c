/* The counters of a namespace are what a walk over all of it finds, whatever is done. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/base/deadline.h"
#include "tests/lib/storage/state_work.h"
#include "tests/lib/storage/task_fixture.h"
#include "tests/lib/storage/walked_counters.h"

#define SEEDS 40
#define STEPS 30
#define WORKS 12

static void check(struct state_fixture *f)
{
    char difference[700];

    if (!counters_are_exact(state_view(f)->txn, difference, sizeof difference)) {
        fail_msg("%s", difference);
    }
    state_view_end(f);
}

/* state_work() does the rest. */
static void work_on_schedule(struct state_fixture *f, uint64_t *random)
{
    static const enum operation_kind kinds[] = {OPERATION_SCHEDULE_PUT, OPERATION_SCHEDULE_PUT,
                                                OPERATION_SCHEDULE_PATCH,
                                                OPERATION_SCHEDULE_DELETE};
    static const char *const payloads[] = {"1", "\"longer\""};
    struct new_task task = task_new("any");
    struct schedule_run run = {.namespace_id = 1,
                               .id = slice_of_string("daily"),
                               .run_ms = f->now_ms,
                               .next_ms = f->now_ms + 1000};
    struct operation operation = {.kind = kinds[random_next(random) % 4],
                                  .schedule = {.id = run.id, .cron = slice_of_string("@every 1h")}};
    struct buffer encoded = BUFFER_EMPTY;

    task.payload = slice_of_string(payloads[random_next(random) % 2]);
    new_task_encode(&task, &encoded);
    if (operation.kind != OPERATION_SCHEDULE_DELETE) {
        operation.schedule.task = buffer_slice(&encoded);
    }
    (void)state_operate(f, &operation); /* It may be missing. */
    operation = (struct operation){.kind = OPERATION_SCHEDULES_RUN, .runs = {1, &run}};
    (void)state_operate(f, &operation);
    buffer_close(&encoded);
}

static void erase_user(struct state_fixture *f)
{
    (void)state_operate(f, &(struct operation){.kind = OPERATION_USER_ERASE,
                                               .erasure = {.user_id = slice_of_string("u")}});
}

static void random_work_leaves_the_counters_exact(void **state)
{
    (void)state;
    for (uint64_t seed = test_seed(), end = seed + SEEDS; seed < end; seed++) {
        struct state_fixture *f = state_new();
        uint64_t random = seed;

        print_message("seed %llu\n", (unsigned long long)seed);
        for (unsigned i = 0; i < STEPS; i++) {
            state_work(f, &random, WORKS);
            work_on_schedule(f, &random);
            if (random_next(&random) % 4 == 0) {
                erase_user(f); /* The tasks have this one; the next maintenance removes them. */
            }
            check(f);
        }
        state_free(f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_work_leaves_the_counters_exact),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
