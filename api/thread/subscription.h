/* Waiting for the state to change: one subscription per api thread, with any number of subscribers
 * (watches.h, polls.h).
 *
 * The apply thread posts one message to the thread when a newer revision is visible, however many
 * subscribers wait, and no other one before that was delivered. Subscribers are called in the order
 * in which they began to wait, a limited number per turn of the loop, so that other requests are
 * served in between.
 *
 * On the thread of the loop. */
#ifndef HOLDFAST_API_SUBSCRIPTION_H
#define HOLDFAST_API_SUBSCRIPTION_H

#include "base/os/mailbox.h"
#include "storage/machine/applier.h"

/* Embedded in what waits, zeroed at first. */
struct subscriber {
    /* Set by the owner: read the state again, and wait again if nothing in it is new to you. Runs
     * from the loop; also when the server stops (api_thread.is_draining). It may cancel any
     * subscriber. */
    void (*on_change)(struct subscriber *subscriber);
    /* Private. */
    struct link link;
    bool is_waiting;
};

struct subscription {
    /* Private. */
    struct applier *applier;
    struct mailbox *home;
    struct queue waiting;            /* Subscribers that have seen the newest revision. */
    struct queue ready;              /* Subscribers to be called. */
    struct visibility_wait revision; /* For the next revision. */
    struct message next_turn;        /* For those that are left in ready after a turn. */
    bool is_asked;                   /* The applier or the mailbox holds revision. */
    bool is_posted;                  /* The mailbox holds next_turn. */
};

void subscription_init(struct subscription *subscription, struct applier *applier,
                       struct mailbox *home);

/* Call on_change(), once, when a revision above @seen is visible. @seen is the revision of the view
 * that the subscriber has read; if that is ahead of this node, it is called at each revision.
 * @subscriber is not waiting. */
void subscription_wait(struct subscription *subscription, struct subscriber *subscriber,
                       uint64_t seen);

/* Call on_change(), once, without waiting for a revision. Does nothing if it is waiting already. */
void subscription_call_soon(struct subscription *subscription, struct subscriber *subscriber);

/* Does nothing if it is not waiting. on_change() does not run after this. */
void subscriber_cancel(struct subscriber *subscriber);

/* Call all subscribers that wait now. */
void subscription_wake_all(struct subscription *subscription);

/* No subscriber may be waiting. The mailbox can still hold messages of the subscription, so it has
 * to be closed before the memory is released. */
void subscription_close(struct subscription *subscription);

#endif
