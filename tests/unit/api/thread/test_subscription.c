/* Waiting on an api thread for the state to change. */
#include "api/thread/subscription.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

#define MANY 1000u

struct waiter {
    struct subscriber subscriber;
    struct fixture *f;
    unsigned n_woken;
    unsigned woken_as; /* The number of its last time among all. */
    struct waiter *cancels;
    bool waits_again;
};

struct fixture {
    struct api_fixture *api;
    struct waiter waiters[MANY];
    unsigned n_woken;
};

static uint64_t visible(const struct fixture *f)
{
    struct applier_visible visible;

    applier_visible(node_applier(f->api->node), &visible);
    return visible.revision;
}

static void wait_for_more(struct waiter *waiter)
{
    subscription_wait(&waiter->f->api->thread.subscription, &waiter->subscriber,
                      visible(waiter->f));
}

static void on_change(struct subscriber *subscriber)
{
    struct waiter *waiter = CONTAINER_OF(subscriber, struct waiter, subscriber);

    waiter->n_woken++;
    waiter->woken_as = ++waiter->f->n_woken;
    if (waiter->cancels != NULL) {
        subscriber_cancel(&waiter->cancels->subscriber);
    }
    if (waiter->waits_again) {
        wait_for_more(waiter);
    }
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    void *api = NULL;

    assert_non_null(f);
    (void)api_setup(&api);
    f->api = api;
    for (unsigned i = 0; i < MANY; i++) {
        f->waiters[i] = (struct waiter){.subscriber = {.on_change = on_change}, .f = f};
    }
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    void *api = f->api;

    for (unsigned i = 0; i < MANY; i++) {
        subscriber_cancel(&f->waiters[i].subscriber);
    }
    (void)api_teardown(&api);
    free(f);
    return 0;
}

/* Another revision. The loop does not turn. */
static void change(struct fixture *f)
{
    struct operation operation = item_put("a", "1");

    fake_node_operate(f->api->node, &operation);
}

static void turn(struct fixture *f)
{
    mailbox_drain(&f->api->thread.mailbox);
}

static void who_has_seen_all_hears_of_the_next_revision(void **state)
{
    struct fixture *f = *state;

    wait_for_more(&f->waiters[0]);
    turn(f);
    assert_int_equal(f->n_woken, 0);
    change(f);
    assert_int_equal(f->n_woken, 0); /* Not before the loop turns. */
    turn(f);
    assert_int_equal(f->n_woken, 1);
    change(f);
    turn(f);
    assert_int_equal(f->n_woken, 1); /* It did not wait again. */
}

static void who_has_not_seen_all_is_woken_at_once(void **state)
{
    struct fixture *f = *state;
    uint64_t seen = visible(f);

    change(f);
    subscription_wait(&f->api->thread.subscription, &f->waiters[0].subscriber, seen);
    assert_int_equal(f->n_woken, 0); /* Not before the loop turns. */
    turn(f);
    assert_int_equal(f->n_woken, 1);
}

static void thousands_cost_the_applier_one_wait(void **state)
{
    struct fixture *f = *state;
    unsigned n_turns = 0;
    unsigned before;

    for (unsigned i = 0; i < MANY; i++) {
        wait_for_more(&f->waiters[i]);
    }
    assert_int_equal(f->api->node->n_waits, 1);
    for (unsigned i = 0; i < 5; i++) {
        change(f);
    }
    do {
        before = f->n_woken;
        turn(f);
        assert_true(f->n_woken - before <= 100); /* Others are served between them. */
        n_turns++;
    } while (f->n_woken > before);

    assert_true(n_turns >= 10);
    for (unsigned i = 0; i < MANY; i++) {
        assert_int_equal(f->waiters[i].n_woken, 1); /* Five revisions, one look. */
        assert_int_equal(f->waiters[i].woken_as, i + 1);
    }
    assert_int_equal(f->api->node->n_waits, 1);
}

static void who_waits_again_lets_the_others_go_first(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < MANY; i++) {
        f->waiters[i].waits_again = true;
        wait_for_more(&f->waiters[i]);
    }
    for (unsigned i = 0; i < 100; i++) { /* Faster than all can be woken. */
        change(f);
        turn(f);
    }
    for (unsigned i = 1; i < MANY; i++) {
        assert_true(f->waiters[i].n_woken >= 1);
        assert_in_range(f->waiters[i - 1].n_woken - f->waiters[i].n_woken, 0, 1);
    }
}

static void one_that_is_woken_may_cancel_another(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < 4; i++) {
        wait_for_more(&f->waiters[i]);
    }
    f->waiters[0].cancels = &f->waiters[1];
    f->waiters[2].cancels = &f->waiters[2]; /* It does not wait any more: nothing happens. */
    subscriber_cancel(&f->waiters[3].subscriber);
    change(f);
    turn(f);

    assert_int_equal(f->waiters[0].n_woken, 1);
    assert_int_equal(f->waiters[1].n_woken, 0);
    assert_int_equal(f->waiters[2].n_woken, 1);
    assert_int_equal(f->waiters[3].n_woken, 0);
}

static void all_can_be_woken_without_a_change(void **state)
{
    struct fixture *f = *state;

    wait_for_more(&f->waiters[0]);
    f->waiters[1].waits_again = true;
    wait_for_more(&f->waiters[1]);
    subscription_wake_all(&f->api->thread.subscription);
    turn(f);
    turn(f);
    assert_int_equal(f->waiters[0].n_woken, 1);
    assert_int_equal(f->waiters[1].n_woken, 1);
    change(f);
    turn(f);
    assert_int_equal(f->waiters[1].n_woken, 2);
}

static void it_can_end_while_a_revision_is_on_its_way(void **state)
{
    struct fixture *f = *state;

    wait_for_more(&f->waiters[0]);
    change(f);
    subscriber_cancel(&f->waiters[0].subscriber);
    /* The teardown closes the subscription, then the mailbox with its message. */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(who_has_seen_all_hears_of_the_next_revision),
        TEST(who_has_not_seen_all_is_woken_at_once),
        TEST(thousands_cost_the_applier_one_wait),
        TEST(who_waits_again_lets_the_others_go_first),
        TEST(one_that_is_woken_may_cancel_another),
        TEST(all_can_be_woken_without_a_change),
        TEST(it_can_end_while_a_revision_is_on_its_way),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
