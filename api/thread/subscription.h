/* Waiting for the state to change: one subscription per api thread, with any number of subscribers
 * (watches.h, polls.h).
 *
 * When a newer revision becomes visible, the apply thread posts a single message to the api thread,
 * however many subscribers wait. At most one such message is pending. Subscribers are called in the
 * order in which they become ready, a limited number per loop iteration, so that other requests
 * are served in between.
 *
 * Only the owning api thread may call these functions. */
#ifndef HOLDFAST_API_SUBSCRIPTION_H
#define HOLDFAST_API_SUBSCRIPTION_H

#include "base/os/mailbox.h"
#include "storage/machine/applier.h"

/* Embedded in the object that waits. Must be zero-initialized. */
struct subscriber {
    /* The owner's callback. It should reread the state, and wait again if nothing relevant has
     * changed. Called from the event loop, also at shutdown (api_thread.is_draining). It may cancel
     * any subscriber. */
    void (*on_change)(struct subscriber *subscriber);
    /* Private, except that the owner may read @is_waiting. */
    struct link link;
    bool is_waiting;
};

struct subscription {
    /* Private. */
    struct applier *applier;
    struct mailbox *home;
    struct queue waiting;            /* Subscribers that have seen the newest revision. */
    struct queue ready;              /* Subscribers to be called. */
    struct visibility_wait revision; /* The applier posts this at the next revision. */
    struct message next_turn;        /* Posted to call the rest of @ready in the next iteration. */
    bool is_asked;                   /* @revision is pending in the applier or the mailbox. */
    bool is_posted;                  /* @next_turn is pending in the mailbox. */
};

void subscription_init(struct subscription *subscription, struct applier *applier,
                       struct mailbox *home);

/* Call on_change() once, when a revision above @seen is visible. @seen is the last revision that
 * the subscriber has read. If @seen is ahead of this node, the call comes at the node's next
 * revision. @subscriber must not be waiting already. */
void subscription_wait(struct subscription *subscription, struct subscriber *subscriber,
                       uint64_t seen);

/* Schedule one call of on_change() without waiting for a revision. Does nothing if @subscriber
 * is already waiting. */
void subscription_call_soon(struct subscription *subscription, struct subscriber *subscriber);

/* Cancel the pending call of on_change(). Does nothing if @subscriber is not waiting. */
void subscriber_cancel(struct subscriber *subscriber);

/* Schedule on_change() for all waiting subscribers, without waiting for a revision. */
void subscription_wake_all(struct subscription *subscription);

/* Requires that no subscriber is waiting. The mailbox may still hold messages embedded in
 * @subscription, so close the mailbox before freeing @subscription. */
void subscription_close(struct subscription *subscription);

#endif
