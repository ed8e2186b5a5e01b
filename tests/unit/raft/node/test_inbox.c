/* What other threads leave for the consensus thread: it wakes, and gets all of it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "raft/node/inbox.h"

struct fixture {
    uv_loop_t loop;
    struct inbox inbox;
    unsigned wakes;
    struct submission submission;
    struct read_ticket ticket;
    struct member_change change;
};

static void on_mail(void *data)
{
    struct fixture *f = data;

    f->wakes++;
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    assert_int_equal(uv_loop_init(&f->loop), 0);
    assert_int_equal(inbox_init(&f->inbox, &f->loop, LIMIT_PENDING_BYTES, on_mail, f, NULL),
                     STATUS_OK);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    wakeup_close(&f->inbox.wakeup, NULL);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT); /* Until it is closed. */
    assert_int_equal(uv_loop_close(&f->loop), 0);
    free(f);
    return 0;
}

/* How many requests of each kind come out. */
static void take(struct fixture *f, unsigned n_writes, unsigned n_reads, unsigned n_changes)
{
    unsigned n[NODE_REQUEST_KINDS] = {0};
    struct queue requests;
    struct queue executed;
    struct link *link;

    queue_init(&requests);
    queue_init(&executed);
    inbox_take(&f->inbox, &requests, &executed);
    while ((link = queue_pop(&requests)) != NULL) {
        n[CONTAINER_OF(link, struct node_request, message.link)->kind]++;
    }
    assert_int_equal(n[NODE_REQUEST_WRITE], n_writes);
    assert_int_equal(n[NODE_REQUEST_READ], n_reads);
    assert_int_equal(n[NODE_REQUEST_CHANGE], n_changes);
    assert_true(queue_is_empty(&executed));
}

static enum status submit(struct fixture *f)
{
    return inbox_submit(&f->inbox, &f->submission.base, NODE_REQUEST_WRITE);
}

static enum status change(struct fixture *f, struct member_change *change)
{
    return inbox_submit(&f->inbox, &change->base, NODE_REQUEST_CHANGE);
}

static unsigned wakes(struct fixture *f)
{
    (void)uv_run(&f->loop, UV_RUN_NOWAIT);
    return f->wakes;
}

/* Whatever comes first, and whatever was there before: what comes into an empty inbox wakes the
 * thread, so nothing may be left behind when it has taken what there was. */
static void nothing_stays_behind_and_the_next_one_wakes(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(change(f, &f->change), STATUS_OK);
    assert_int_equal(submit(f), STATUS_OK);
    assert_int_equal(inbox_submit(&f->inbox, &f->ticket.base, NODE_REQUEST_READ), STATUS_OK);
    assert_int_equal(wakes(f), 1);
    take(f, 1, 1, 1);

    assert_int_equal(submit(f), STATUS_OK);
    assert_int_equal(wakes(f), 2);
    assert_int_equal(change(f, &f->change), STATUS_OK);
    assert_int_equal(wakes(f), 2); /* It comes along. */
    take(f, 1, 0, 1);

    assert_int_equal(change(f, &f->change), STATUS_OK);
    assert_int_equal(wakes(f), 3);
    take(f, 0, 0, 1);
}

static void what_is_enqueued_shares_one_wake_up(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(inbox_enqueue(&f->inbox, &f->submission.base, NODE_REQUEST_WRITE), STATUS_OK);
    assert_int_equal(inbox_enqueue(&f->inbox, &f->ticket.base, NODE_REQUEST_READ), STATUS_OK);
    assert_int_equal(wakes(f), 0);
    inbox_wake(&f->inbox);
    assert_int_equal(wakes(f), 1);
    take(f, 1, 1, 0);

    inbox_wake(&f->inbox);
    assert_int_equal(wakes(f), 1); /* Nothing waits. */
}

static void changes_are_bounded_and_end_with_the_node(void **state)
{
    static struct member_change changes[LIMIT_PENDING_CHANGES];
    struct fixture *f = *state;

    for (unsigned i = 0; i < LIMIT_PENDING_CHANGES; i++) {
        assert_int_equal(change(f, &changes[i]), STATUS_OK);
    }
    assert_int_equal(change(f, &f->change), STATUS_BUSY);
    take(f, 0, 0, LIMIT_PENDING_CHANGES);
    assert_int_equal(change(f, &f->change), STATUS_BUSY); /* None was answered. */
    inbox_close(&f->inbox);
    assert_int_equal(submit(f), STATUS_BUSY);
}

static void surveys_are_bounded(void **state)
{
    static struct node_request surveys[LIMIT_PENDING_SURVEYS + 1];
    struct fixture *f = *state;

    for (unsigned i = 0; i <= LIMIT_PENDING_SURVEYS; i++) {
        assert_int_equal(inbox_submit(&f->inbox, &surveys[i], NODE_REQUEST_SURVEY),
                         i < LIMIT_PENDING_SURVEYS ? STATUS_OK : STATUS_BUSY);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(nothing_stays_behind_and_the_next_one_wakes, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(what_is_enqueued_shares_one_wake_up, setup, teardown),
        cmocka_unit_test_setup_teardown(changes_are_bounded_and_end_with_the_node, setup, teardown),
        cmocka_unit_test_setup_teardown(surveys_are_bounded, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
