/* 1. subscription_wait() queues the subscriber, and requests a message from the applier for the
 *    next revision, unless one is already pending.
 * 2. on_revision() moves all waiting subscribers to the ready queue.
 * 3. call_some() calls up to MAX_CALLED of them. on_next_turn() continues in the next iteration.
 *
 * A subscriber that waits again is queued after the ready ones, so none starves. */
#include "api/thread/subscription.h"

#include "base/core/check.h"

/* Subscribers called per loop iteration. Each reads the state and writes to a client; together
 * they take about a millisecond. */
#define MAX_CALLED 64

static void post_next_turn(struct subscription *subscription)
{
    if (!subscription->is_posted && !queue_is_empty(&subscription->ready)) {
        subscription->is_posted = true;
        mailbox_post(subscription->home, &subscription->next_turn);
    }
}

static void call_some(struct subscription *subscription)
{
    struct link *link;

    for (unsigned i = 0; i < MAX_CALLED && (link = queue_pop(&subscription->ready)) != NULL; i++) {
        struct subscriber *subscriber = CONTAINER_OF(link, struct subscriber, link);

        subscriber->is_waiting = false;
        subscriber->on_change(subscriber);
    }
    post_next_turn(subscription);
}

static void on_revision(struct message *message)
{
    struct visibility_wait *revision = CONTAINER_OF(message, struct visibility_wait, message);
    struct subscription *subscription = CONTAINER_OF(revision, struct subscription, revision);

    subscription->is_asked = false;
    queue_append(&subscription->ready, &subscription->waiting);
    call_some(subscription);
}

static void on_next_turn(struct message *message)
{
    struct subscription *subscription = CONTAINER_OF(message, struct subscription, next_turn);

    subscription->is_posted = false;
    call_some(subscription);
}

void subscription_init(struct subscription *subscription, struct applier *applier,
                       struct mailbox *home)
{
    *subscription = (struct subscription){
        .applier = applier,
        .home = home,
        .revision = {.message = {.deliver = on_revision}, .home = home},
        .next_turn = {.deliver = on_next_turn},
    };
    queue_init(&subscription->waiting);
    queue_init(&subscription->ready);
}

/* Ask the applier to post a message when the revision after @visible becomes visible. If a
 * request is pending, do nothing: it is for the same revision, or its message is already on its
 * way. */
static void ask(struct subscription *subscription, uint64_t visible)
{
    if (subscription->is_asked) {
        return;
    }
    subscription->is_asked = true;
    subscription->revision.revision = visible + 1;
    if (applier_wait_visible(subscription->applier, &subscription->revision)) {
        mailbox_post(subscription->home, &subscription->revision.message);
    }
}

void subscription_wait(struct subscription *subscription, struct subscriber *subscriber,
                       uint64_t seen)
{
    struct applier_visible visible;

    CHECK(!subscriber->is_waiting);
    subscriber->is_waiting = true;
    applier_visible(subscription->applier, &visible);
    if (seen < visible.revision) {
        queue_push(&subscription->ready, &subscriber->link);
        post_next_turn(subscription);
    } else {
        queue_push(&subscription->waiting, &subscriber->link);
        ask(subscription, visible.revision);
    }
}

void subscription_call_soon(struct subscription *subscription, struct subscriber *subscriber)
{
    if (!subscriber->is_waiting) {
        subscriber->is_waiting = true;
        queue_push(&subscription->ready, &subscriber->link);
        post_next_turn(subscription);
    }
}

void subscriber_cancel(struct subscriber *subscriber)
{
    if (subscriber->is_waiting) {
        subscriber->is_waiting = false;
        queue_remove(&subscriber->link);
    }
}

void subscription_wake_all(struct subscription *subscription)
{
    queue_append(&subscription->ready, &subscription->waiting);
    post_next_turn(subscription);
}

void subscription_close(struct subscription *subscription)
{
    CHECK(queue_is_empty(&subscription->waiting));
    CHECK(queue_is_empty(&subscription->ready));
    if (subscription->is_asked) {
        /* If it is too late to cancel, the message is in the mailbox; see subscription.h. */
        (void)applier_wait_cancel(subscription->applier, &subscription->revision);
    }
}
