/* A follower tells the leader of renewed leases, however many there are. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/core/wire.h"
#include "raft/agreement/agreement_private.h"

#define LEADER 2u

struct fixture {
    struct agreement agreement;
    uint64_t n_leases; /* Each is renewed once in each turn. */
    uint64_t n_sent;   /* Renewals in the last turn, ... */
    uint64_t sum_sent; /* ... and the sum of their epochs. */
};

static void on_take_renewals(void *data, struct buffer *epochs)
{
    const struct fixture *f = data;

    for (uint64_t epoch = 1; epoch <= f->n_leases; epoch++) {
        wire_put_u64(epochs, epoch);
    }
}

static bool on_take_due(void *data, struct buffer *command)
{
    (void)data;
    (void)command;
    return false;
}

static bool on_send(void *data, uint64_t peer, const struct frame *frame)
{
    struct fixture *f = data;
    struct wire_reader reader = wire_reader_of(frame->leases.epochs);

    assert_int_equal(peer, LEADER);
    assert_true(FRAME_HEADER_BYTES + reader.rest.size < LIMIT_FRAME_BYTES);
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

    assert_non_null(f);
    f->agreement.options = (struct agreement_options){
        .data = f, .send = on_send, .take_renewals = on_take_renewals, .take_due = on_take_due};
    f->agreement.view.state = SEAM_FOLLOWER;
    f->agreement.view.leader_id = LEADER;
    f->agreement.roster.n_peers = 1;
    f->agreement.roster.peers[0].id = LEADER;
    f->agreement.roster.links[0] = (struct roster_link){.id = LEADER, .is_up = true};
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    buffer_close(&f->agreement.untold_leases);
    buffer_close(&f->agreement.told_leases[0]);
    buffer_close(&f->agreement.told_leases[1]);
    free(f);
    return 0;
}

static void turn(struct fixture *f)
{
    f->n_sent = 0;
    f->sum_sent = 0;
    f->agreement.now_ms += 1000;
    agreement_flush_leases(&f->agreement);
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
        f->agreement.roster.links[0].connection++;

        turn(f);

        assert_int_equal(f->n_sent, f->n_leases);
        assert_int_equal(f->sum_sent, f->n_leases * (f->n_leases + 1) / 2);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(more_renewals_than_a_frame_holds_all_reach_the_leader),
        TEST(renewals_do_not_pile_up_while_connections_keep_breaking),
    };

    return cmocka_run_group_tests_name("renewals", tests, NULL, NULL);
}
