/* The way into the consensus thread and back: requests from api threads, work from the apply thread
 * that was executed. Counts the requests that wait on this node, and refuses more than the limits
 * allow.
 *
 * Functions say which thread may call them. */
#ifndef HOLDFAST_RAFT_INBOX_H
#define HOLDFAST_RAFT_INBOX_H

#include <pthread.h>
#include <uv.h>

#include "base/core/queue.h"
#include "base/os/wakeup.h"
#include "raft/model/requests.h"
#include "storage/machine/applier.h"

/* Mailboxes for which the answers of one entry are gathered before they are posted. */
#define INBOX_HOMES 32u
/* So many executed entries wake the loop. */
#define INBOX_EXECUTED 16u

/* Answers that are posted together, so that each thread is woken once. */
struct inbox_answers {
    unsigned n_homes;
    struct mailbox *homes[INBOX_HOMES];
    struct queue queues[INBOX_HOMES];
};

struct inbox {
    /* Private. */
    struct wakeup wakeup;
    pthread_mutex_t mutex;
    struct queue requests; /* struct node_request, by message.link */
    struct queue executed; /* struct applied */
    bool is_woken;         /* The loop was woken, and has not looked yet. */
    bool is_closed;
    unsigned n_executed;
    atomic_uint_least64_t pending[NODE_REQUEST_KINDS]; /* Requests without an answer. */
    atomic_uint_least64_t pending_bytes;               /* Of their commands. */
    uint64_t max_bytes;
    struct inbox_answers results; /* The apply thread's, of the entry in execution. */
    struct inbox_answers drafts;  /* The consensus thread's, of this loop iteration. */
};

/* The loop's thread. @max_bytes: of the commands without an answer. @on_mail runs on the loop when
 * something came. STATUS_IO. */
MUST_USE enum status inbox_init(struct inbox *inbox, uv_loop_t *loop, uint64_t max_bytes,
                                wakeup_cb on_mail, void *data, struct error *error);

/* Any thread: hand @request, which is of @kind, to the consensus thread. STATUS_BUSY: there are too
 * many of this kind, or the inbox is closed; it was not taken. */
MUST_USE enum status inbox_submit(struct inbox *inbox, struct node_request *request,
                                  enum node_request_kind kind);
/* The same in two steps: the first does not wake the thread; the second does, if requests wait. */
MUST_USE enum status inbox_enqueue(struct inbox *inbox, struct node_request *request,
                                   enum node_request_kind kind);
void inbox_wake(struct inbox *inbox);

/* The consensus thread: move out all that came, as only what comes into an empty inbox wakes the
 * thread. The queues are added to. */
void inbox_take(struct inbox *inbox, struct queue *requests, struct queue *executed);

/* The consensus thread: @request has its status and result; it goes back to its owner. Additions
 * to drafts come in hundreds, so they go back together, with inbox_flush(). */
void inbox_answer(struct inbox *inbox, struct node_request *request);
void inbox_flush(struct inbox *inbox);

/* The apply thread: the result of one command of @submission; the answer leaves with
 * inbox_executed(), which gives @work to the consensus thread. That has no hurry with what it only
 * releases: it is woken when INBOX_EXECUTED of it are there, or for other mail, and must look at
 * least every few milliseconds. */
void inbox_result(struct inbox *inbox, struct submission *submission, struct slice result);
void inbox_executed(struct inbox *inbox, struct applied *work);

/* Any thread: the commands without an answer, and their bytes. */
void inbox_pending(const struct inbox *inbox, uint64_t *commands, uint64_t *bytes);

/* The consensus thread: no more requests are taken. */
void inbox_close(struct inbox *inbox);

#endif
