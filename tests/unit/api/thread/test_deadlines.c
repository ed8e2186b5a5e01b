/* The time limits of an api thread. */
#include "api/thread/deadlines.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/core/queue.h"

#define MANY 2000u

struct limit {
    struct deadline deadline;
    struct fixture *f;
    unsigned came_as; /* 0: not yet. */
};

struct fixture {
    uv_loop_t loop;
    uv_prepare_t work; /* Keeps the loop going, which deadlines do not. */
    struct deadlines deadlines;
    struct limit limits[MANY];
    unsigned n_due;
};

static void on_due(struct deadline *deadline)
{
    struct limit *limit = CONTAINER_OF(deadline, struct limit, deadline);

    limit->came_as = ++limit->f->n_due;
}

static void on_turn(uv_prepare_t *work)
{
    (void)work;
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));

    assert_non_null(f);
    assert_int_equal(uv_loop_init(&f->loop), 0);
    assert_int_equal(uv_prepare_init(&f->loop, &f->work), 0);
    assert_int_equal(uv_prepare_start(&f->work, on_turn), 0);
    deadlines_init(&f->deadlines, &f->loop);
    for (unsigned i = 0; i < MANY; i++) {
        f->limits[i] = (struct limit){.deadline = {.on_due = on_due}, .f = f};
    }
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    deadlines_close(&f->deadlines);
    uv_close((uv_handle_t *)&f->work, NULL);
    assert_int_equal(uv_run(&f->loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    free(f);
    return 0;
}

static void arm(struct fixture *f, unsigned i, uint64_t duration_ms)
{
    deadlines_arm(&f->deadlines, &f->limits[i].deadline, duration_ms);
}

static void run_until(struct fixture *f, unsigned n_due)
{
    for (unsigned turns = 0; f->n_due < n_due; turns++) {
        assert_true(turns < 10000000);
        (void)uv_run(&f->loop, UV_RUN_NOWAIT);
    }
}

static void they_come_in_the_order_of_their_time(void **state)
{
    static const unsigned durations_ms[] = {600000, 30, 5, 15, 1};
    struct fixture *f = *state;

    for (unsigned i = 0; i < 5; i++) {
        arm(f, i, durations_ms[i]);
    }
    run_until(f, 4);
    assert_int_equal(f->limits[4].came_as, 1);
    assert_int_equal(f->limits[2].came_as, 2);
    assert_int_equal(f->limits[3].came_as, 3);
    assert_int_equal(f->limits[1].came_as, 4);
    assert_int_equal(f->limits[0].came_as, 0);
    deadline_disarm(&f->limits[0].deadline);
}

static void none_comes_after_it_was_disarmed(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < 100; i++) {
        arm(f, i, i % 10);
    }
    for (unsigned i = 0; i < 100; i += 2) {
        deadline_disarm(&f->limits[i].deadline);
    }
    deadline_disarm(&f->limits[0].deadline); /* Once more does nothing. */
    run_until(f, 50);
    arm(f, 100, 20);
    run_until(f, 51);
    for (unsigned i = 0; i < 100; i++) {
        assert_int_equal(f->limits[i].came_as > 0, i % 2);
    }
}

/* What else the loop has to do comes between them. */
static void thousands_that_are_due_take_several_turns(void **state)
{
    struct fixture *f = *state;
    unsigned most = 0;

    for (unsigned i = 0; i < MANY; i++) {
        arm(f, i, 1);
    }
    while (f->n_due < MANY) {
        unsigned before = f->n_due;

        (void)uv_run(&f->loop, UV_RUN_NOWAIT);
        most = f->n_due - before > most ? f->n_due - before : most;
    }
    assert_in_range(most, 1, MANY / 4);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(they_come_in_the_order_of_their_time),
        TEST(none_comes_after_it_was_disarmed),
        TEST(thousands_that_are_due_take_several_turns),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
