/* The link model, on which the simulator's figures for distant nodes depend. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/core/memory.h"
#include "tests/sim/sim_link.h"

#define DELAY_MS     40u
#define BYTES_PER_MS 1000u
#define LARGE_MS     1000u
#define LARGE_BYTES  (LARGE_MS * BYTES_PER_MS)
#define DISCARDED    UINT64_MAX

struct fixture {
    struct sim *sim;
    struct sim_link link;
};

struct probe {
    struct sim *sim;
    uint64_t sent_ms;
    uint64_t *took_ms;
};

static int set_up(void **state)
{
    struct fixture *f = memory_new(sizeof *f);

    f->sim = sim_open(1);
    sim_link_init(&f->link, f->sim, DELAY_MS, BYTES_PER_MS * 8 / 1000);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    sim_close(f->sim);
    free(f);
    return 0;
}

static void on_arrival(void *data)
{
    const struct probe *probe = data;

    *probe->took_ms = sim_now_ms(probe->sim) - probe->sent_ms;
}

static void on_discard(void *data)
{
    *((struct probe *)data)->took_ms = DISCARDED;
}

static void send_probe(struct fixture *f, enum sim_stream_kind kind, size_t bytes,
                       uint64_t *took_ms)
{
    struct probe *probe = memory_new(sizeof *probe);

    *took_ms = 0;
    *probe = (struct probe){.sim = f->sim, .sent_ms = sim_now_ms(f->sim), .took_ms = took_ms};
    sim_link_send(&f->link, kind, bytes, on_arrival, on_discard, probe);
}

static void run(struct fixture *f, unsigned ms)
{
    uint64_t until_ms = sim_now_ms(f->sim) + ms;

    while (sim_step(f->sim, until_ms)) {
    }
}

static void a_message_waits_for_its_own_stream_and_one_queue_of_the_other(void **state)
{
    const unsigned queue_ms = SIM_LINK_QUEUE_BYTES / BYTES_PER_MS;
    struct fixture *f = *state;
    uint64_t large_ms;
    uint64_t behind_ms;
    uint64_t beside_ms;

    send_probe(f, SIM_STREAM_RAFT, LARGE_BYTES, &large_ms);
    send_probe(f, SIM_STREAM_RAFT, BYTES_PER_MS, &behind_ms);
    send_probe(f, SIM_STREAM_FRAMES, 1, &beside_ms);
    run(f, 2 * LARGE_MS);

    assert_int_equal(large_ms, DELAY_MS + LARGE_MS);
    assert_int_equal(behind_ms, large_ms + 1);
    assert_in_range(beside_ms, DELAY_MS + queue_ms, DELAY_MS + queue_ms * 5 / 4);
}

static void parts_are_reported_until_the_message_is_complete(void **state)
{
    struct fixture *f = *state;
    uint64_t took_ms;

    send_probe(f, SIM_STREAM_RAFT, LARGE_BYTES, &took_ms);
    run(f, DELAY_MS);
    assert_false(sim_link_take_part(&f->link, SIM_STREAM_RAFT));

    run(f, LARGE_MS / 2);
    assert_false(sim_link_take_part(&f->link, SIM_STREAM_FRAMES));
    assert_true(sim_link_take_part(&f->link, SIM_STREAM_RAFT));
    assert_false(sim_link_take_part(&f->link, SIM_STREAM_RAFT));

    run(f, LARGE_MS);
    assert_false(sim_link_take_part(&f->link, SIM_STREAM_RAFT));
}

static void a_reset_discards_only_what_has_not_left(void **state)
{
    struct fixture *f = *state;
    uint64_t small_ms;
    uint64_t large_ms;

    send_probe(f, SIM_STREAM_RAFT, 1, &small_ms);
    send_probe(f, SIM_STREAM_RAFT, LARGE_BYTES, &large_ms);
    sim_link_reset(&f->link, SIM_STREAM_RAFT);
    run(f, 2 * LARGE_MS);

    assert_int_equal(small_ms, DELAY_MS);
    assert_int_equal(large_ms, DISCARDED);
    assert_false(sim_link_take_part(&f->link, SIM_STREAM_RAFT));
}

static void an_occasional_stall_also_delays_the_next_message(void **state)
{
    struct fixture *f = *state;
    unsigned n_stalls = 0;

    f->link.stalls = true;
    while (sim_now_ms(f->sim) < 200000) {
        uint64_t first_ms;
        uint64_t second_ms;

        send_probe(f, SIM_STREAM_RAFT, 1, &first_ms);
        send_probe(f, SIM_STREAM_RAFT, 1, &second_ms);
        run(f, LARGE_MS);
        assert_int_equal(second_ms, first_ms);
        n_stalls += first_ms == DELAY_MS + SIM_LINK_STALL_MS ? 1 : 0;
    }

    assert_in_range(n_stalls, 10, 40);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_message_waits_for_its_own_stream_and_one_queue_of_the_other),
        TEST(parts_are_reported_until_the_message_is_complete),
        TEST(a_reset_discards_only_what_has_not_left),
        TEST(an_occasional_stall_also_delays_the_next_message),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
