/* A follower tells the leader of renewed leases, however many there are. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/core/wire.h"
#include "raft/protocols/renewals.h"

#define LEADER 2u

struct fixture {
    struct renewals renewals;
    struct renewals_view view;
    uint64_t now_ms;
    uint64_t n_leases; /* Each is renewed once in each turn. */
    uint64_t n_sent;   /* Renewals in the last turn, ... */
    uint64_t sum_sent; /* ... and the sum of their epochs. */
    bool is_refusing;  /* The connection accepts no frame. */
};

static void on_take_renewals(void *data, struct buffer *epochs)
{
    const struct fixture *f = data;

    for (uint64_t epoch = 1; epoch <= f->n_leases; epoch++) {
        wire_put_u64(epochs, epoch);
    }
}

static bool on_send(void *data, uint64_t peer, const struct frame *frame)
{
    struct fixture *f = data;
    struct wire_reader reader = wire_reader_of(frame->leases.epochs);

    assert_int_equal(peer, LEADER);
    assert_true(FRAME_HEADER_BYTES + reader.rest.size < LIMIT_FRAME_BYTES);
    if (f->is_refusing) {
        return false;
    }
    while (reader.rest.size > 0 && !reader.failed) {
        f->sum_sent += wire_get_u64(&reader);
        f->n_sent++;
    }
    assert_false(reader.failed);
    return true;
}

/* A follower that is connected to its leader. */
static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    const struct renewals_options options = {.data = f, .send = on_send, .take = on_take_renewals};

    assert_non_null(f);
    renewals_init(&f->renewals, &options);
    f->view = (struct renewals_view){.reaches_leader = true, .leader_id = LEADER};
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    renewals_close(&f->renewals);
    free(f);
    return 0;
}

static bool turn(struct fixture *f)
{
    f->n_sent = 0;
    f->sum_sent = 0;
    f->now_ms += 1000;
    return renewals_flush(&f->renewals, &f->view, f->now_ms);
}

static void more_renewals_than_a_frame_holds_all_reach_the_leader(void **state)
{
    struct fixture *f = *state;

    f->n_leases = LIMIT_FRAME_BYTES / sizeof(uint64_t) + 1;

    turn(f);

    assert_int_equal(f->n_sent, f->n_leases);
    assert_int_equal(f->sum_sent, f->n_leases * (f->n_leases + 1) / 2);
}

static void renewals_do_not_pile_up_while_connections_keep_breaking(void **state)
{
    struct fixture *f = *state;

    f->n_leases = 100000;
    for (unsigned i = 0; i < 12; i++) {
        f->view.connection++;

        turn(f);

        assert_int_equal(f->n_sent, f->n_leases);
        assert_int_equal(f->sum_sent, f->n_leases * (f->n_leases + 1) / 2);
    }
}

static void reads_wait_until_the_renewals_are_sent(void **state)
{
    struct fixture *f = *state;

    f->n_leases = 3;
    f->view.reaches_leader = false;
    assert_false(turn(f));

    f->n_leases = 0;
    f->view.reaches_leader = true;
    f->is_refusing = true;
    assert_false(turn(f));

    f->is_refusing = false;
    assert_true(turn(f));
    assert_int_equal(f->n_sent, 3);
}

/* How many renewals reach the leader after an outage that begins with @n_first and ends with 3? */
static uint64_t sent_after_outage(struct fixture *f, uint64_t n_first, uint64_t outage_ms)
{
    f->view.reaches_leader = false;
    f->n_leases = n_first;
    assert_false(turn(f));

    f->n_leases = 3;
    f->now_ms += outage_ms;
    assert_false(renewals_flush(&f->renewals, &f->view, f->now_ms));

    f->n_leases = 0;
    f->view.reaches_leader = true;
    assert_true(turn(f));
    return f->n_sent;
}

static void unsent_renewals_are_dropped_only_if_they_are_many_and_old(void **state)
{
    assert_int_equal(sent_after_outage(*state, 131073, 30000), 131073 + 3);
    assert_int_equal(sent_after_outage(*state, 131072, 30001), 131072 + 3);
    assert_int_equal(sent_after_outage(*state, 131073, 30001), 3);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(more_renewals_than_a_frame_holds_all_reach_the_leader),
        TEST(renewals_do_not_pile_up_while_connections_keep_breaking),
        TEST(reads_wait_until_the_renewals_are_sent),
        TEST(unsent_renewals_are_dropped_only_if_they_are_many_and_old),
    };

    return cmocka_run_group_tests_name("renewals", tests, NULL, NULL);
}
