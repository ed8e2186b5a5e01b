#include "base/os/mailbox.h"

#include <sched.h>

#include "base/core/check.h"

static void on_woken(void *data)
{
    mailbox_drain(data);
}

enum status mailbox_init(struct mailbox *mailbox, uv_loop_t *loop, struct error *error)
{
    enum status status = wakeup_init(&mailbox->wakeup, loop, on_woken, mailbox, error);

    if (status != STATUS_OK) {
        return status;
    }
    CHECK(pthread_mutex_init(&mailbox->mutex, NULL) == 0);
    queue_init(&mailbox->messages);
    atomic_init(&mailbox->n_waking, 0);
    mailbox->closed = NULL;
    return STATUS_OK;
}

void mailbox_post(struct mailbox *mailbox, struct message *message)
{
    struct queue one;

    queue_init(&one);
    queue_push(&one, &message->link);
    mailbox_post_all(mailbox, &one);
}

void mailbox_post_all(struct mailbox *mailbox, struct queue *messages)
{
    bool was_empty;

    if (queue_is_empty(messages)) {
        return;
    }
    CHECK(pthread_mutex_lock(&mailbox->mutex) == 0);
    was_empty = queue_is_empty(&mailbox->messages);
    queue_append(&mailbox->messages, messages);
    if (was_empty) {
        atomic_fetch_add(&mailbox->n_waking, 1);
    }
    CHECK(pthread_mutex_unlock(&mailbox->mutex) == 0);
    if (was_empty) {
        /* Outside the lock: the loop may take this thread's core at once, and needs the lock. */
        wakeup_send(&mailbox->wakeup);
        atomic_fetch_sub(&mailbox->n_waking, 1);
    }
}

void mailbox_drain(struct mailbox *mailbox)
{
    struct queue arrived;
    struct link *link;

    queue_init(&arrived);
    CHECK(pthread_mutex_lock(&mailbox->mutex) == 0);
    queue_append(&arrived, &mailbox->messages);
    CHECK(pthread_mutex_unlock(&mailbox->mutex) == 0);
    while ((link = queue_pop(&arrived)) != NULL) {
        struct message *message = CONTAINER_OF(link, struct message, link);

        message->deliver(message);
    }
}

static void on_closed(void *data)
{
    struct mailbox *mailbox = data;

    CHECK(pthread_mutex_destroy(&mailbox->mutex) == 0);
    if (mailbox->closed != NULL) {
        mailbox->closed(mailbox);
    }
}

void mailbox_close(struct mailbox *mailbox, void (*closed)(struct mailbox *mailbox))
{
    mailbox_drain(mailbox);
    while (atomic_load(&mailbox->n_waking) > 0) { /* A message can overtake its wake-up. */
        (void)sched_yield();                      /* Never fails on Linux. */
    }
    mailbox->closed = closed;
    wakeup_close(&mailbox->wakeup, on_closed);
}
