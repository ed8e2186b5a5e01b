#include "raft/node/inbox.h"

#include "base/core/check.h"

static void lock(struct inbox *inbox)
{
    CHECK(pthread_mutex_lock(&inbox->mutex) == 0);
}

static void unlock(struct inbox *inbox)
{
    CHECK(pthread_mutex_unlock(&inbox->mutex) == 0);
}

enum status inbox_init(struct inbox *inbox, uv_loop_t *loop, uint64_t max_bytes,
                       wakeup_cb on_mail, void *data, struct error *error)
{
    enum status status = wakeup_init(&inbox->wakeup, loop, on_mail, data, error);

    if (status != STATUS_OK) {
        return status;
    }
    CHECK(pthread_mutex_init(&inbox->mutex, NULL) == 0);
    queue_init(&inbox->requests);
    queue_init(&inbox->executed);
    for (unsigned i = 0; i < INBOX_HOMES; i++) {
        queue_init(&inbox->results.queues[i]);
        queue_init(&inbox->drafts.queues[i]);
    }
    inbox->max_bytes = max_bytes;
    inbox->results.n_homes = 0;
    inbox->drafts.n_homes = 0;
    inbox->is_closed = false;
    inbox->is_woken = false;
    inbox->n_executed = 0;
    for (unsigned i = 0; i < NODE_REQUEST_KINDS; i++) {
        atomic_store(&inbox->pending[i], 0);
    }
    atomic_store(&inbox->pending_bytes, 0);
    return STATUS_OK;
}

/* The mutex is held. True: the caller has to wake the loop after releasing it. */
static bool must_wake(struct inbox *inbox)
{
    bool must = !inbox->is_woken;

    inbox->is_woken = true;
    return must;
}

/* --- Requests --- */

static struct submission *submission_of(struct node_request *request)
{
    return CONTAINER_OF(request, struct submission, base);
}

/* False: there are as many as there may be. */
static bool count(struct inbox *inbox, struct node_request *request)
{
    static const uint64_t limits[NODE_REQUEST_KINDS] = {
        [NODE_REQUEST_WRITE] = LIMIT_PENDING_COMMANDS,
        [NODE_REQUEST_READ] = LIMIT_PENDING_READS,
        [NODE_REQUEST_CHANGE] = LIMIT_PENDING_CHANGES,
        [NODE_REQUEST_DRAFT] = LIMIT_PENDING_DRAFTS,
        [NODE_REQUEST_SURVEY] = LIMIT_PENDING_SURVEYS,
    };
    bool has_room = atomic_fetch_add(&inbox->pending[request->kind], 1) < limits[request->kind];

    if (request->kind == NODE_REQUEST_WRITE) {
        size_t bytes = submission_of(request)->command.size;

        has_room =
            atomic_fetch_add(&inbox->pending_bytes, bytes) + bytes <= inbox->max_bytes && has_room;
    }
    return has_room;
}

static void count_down(struct inbox *inbox, struct node_request *request)
{
    atomic_fetch_sub(&inbox->pending[request->kind], 1);
    if (request->kind == NODE_REQUEST_WRITE) {
        atomic_fetch_sub(&inbox->pending_bytes, submission_of(request)->command.size);
    }
}

/* False if the inbox is closed. */
static bool push(struct inbox *inbox, struct node_request *request)
{
    bool is_open;

    lock(inbox);
    is_open = !inbox->is_closed;
    if (is_open) {
        queue_push(&inbox->requests, &request->message.link);
    }
    unlock(inbox);
    return is_open;
}

enum status inbox_enqueue(struct inbox *inbox, struct node_request *request,
                          enum node_request_kind kind)
{
    request->kind = kind;
    if (count(inbox, request) && push(inbox, request)) {
        return STATUS_OK;
    }
    count_down(inbox, request);
    return STATUS_BUSY;
}

void inbox_wake(struct inbox *inbox)
{
    bool wake;

    lock(inbox);
    wake = !queue_is_empty(&inbox->requests) && must_wake(inbox);
    unlock(inbox);
    if (wake) {
        wakeup_send(&inbox->wakeup);
    }
}

enum status inbox_submit(struct inbox *inbox, struct node_request *request,
                         enum node_request_kind kind)
{
    enum status status = inbox_enqueue(inbox, request, kind);

    if (status == STATUS_OK) {
        inbox_wake(inbox);
    }
    return status;
}

void inbox_take(struct inbox *inbox, struct queue *requests, struct queue *executed)
{
    lock(inbox);
    queue_append(requests, &inbox->requests);
    queue_append(executed, &inbox->executed);
    inbox->n_executed = 0;
    inbox->is_woken = false;
    unlock(inbox);
}

static void post_answers(struct inbox_answers *answers)
{
    for (unsigned i = 0; i < answers->n_homes; i++) {
        mailbox_post_all(answers->homes[i], &answers->queues[i]);
    }
    answers->n_homes = 0;
}

/* Where the answers to @home are gathered. */
static struct queue *answers_to(struct inbox_answers *answers, struct mailbox *home)
{
    for (unsigned i = 0; i < answers->n_homes; i++) {
        if (answers->homes[i] == home) {
            return &answers->queues[i];
        }
    }
    if (answers->n_homes == INBOX_HOMES) {
        post_answers(answers);
    }
    answers->homes[answers->n_homes] = home;
    return &answers->queues[answers->n_homes++];
}

void inbox_answer(struct inbox *inbox, struct node_request *request)
{
    count_down(inbox, request);
    if (request->kind == NODE_REQUEST_DRAFT) {
        queue_push(answers_to(&inbox->drafts, request->home), &request->message.link);
        return;
    }
    mailbox_post(request->home, &request->message); /* Its memory is the caller's now. */
}

void inbox_flush(struct inbox *inbox)
{
    post_answers(&inbox->drafts);
}

void inbox_pending(const struct inbox *inbox, uint64_t *commands, uint64_t *bytes)
{
    *commands = atomic_load(&inbox->pending[NODE_REQUEST_WRITE]);
    *bytes = atomic_load(&inbox->pending_bytes);
}

/* --- The apply thread --- */

void inbox_result(struct inbox *inbox, struct submission *submission, struct slice result)
{
    buffer_append_slice(&submission->result, result);
    submission->base.status = STATUS_OK;
    count_down(inbox, &submission->base);
    queue_push(answers_to(&inbox->results, submission->base.home), &submission->base.message.link);
}

void inbox_executed(struct inbox *inbox, struct applied *work)
{
    bool is_urgent = work->kind == APPLIED_DURABLE || work->entry.size > LIMIT_ENTRY_BYTES / 4;
    bool wake = false;

    if (!work->is_dropped) { /* The results of an entry that has failed may be wrong. */
        post_answers(&inbox->results);
    }
    lock(inbox);
    queue_push(&inbox->executed, &work->link); /* Also when closed: it has to be released. */
    if (++inbox->n_executed >= INBOX_EXECUTED || is_urgent) {
        wake = must_wake(inbox);
    }
    unlock(inbox);
    if (wake) {
        wakeup_send(&inbox->wakeup);
    }
}

void inbox_close(struct inbox *inbox)
{
    lock(inbox);
    inbox->is_closed = true;
    unlock(inbox);
}
