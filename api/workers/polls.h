/* Instances that ask for work: one request is their heartbeat, completes tasks, brings new ones,
 * and says which to stop (poll_requests.c). If there is nothing to do, it waits here. One polls per
 * api thread. */
#ifndef HOLDFAST_API_POLLS_H
#define HOLDFAST_API_POLLS_H

#include "api/http/request.h"
#include "api/thread/deadlines.h"
#include "base/core/queue.h"
#include "storage/schema/tasks/fields.h"
#include "storage/state/view.h"

struct polls;
struct polled_agent;
struct poll_holdings;
struct api_thread;

struct polls *polls_new(struct api_thread *thread);

/* No poll may be waiting. */
void polls_free(struct polls *polls);

/* What is kept of a request while it waits, or may wait again: its state. */
struct poll {
    struct request *request;
    uint64_t since_ms; /* By the loop's clock, as the next one. */
    uint64_t until_ms;
    uint64_t epoch;
    uint32_t take;
    /* Private. */
    struct link link;           /* In agent->waiting. */
    struct polled_agent *agent; /* NULL: it does not wait. */
    struct deadline deadline;
    struct poll_holdings *holdings; /* While it waits. */
    bool has_gone;                  /* Through the log, for a task that was seen. */
    bool is_orphaned;               /* Its namespace was deleted or replaced while it waited. */
};

/* Let it wait until there is something, or its time is over; @view has shown nothing. No task
 * starts until @next_start_ms by the cluster's time; 0: no pause or rate delays it. */
void polls_wait(struct poll *poll, const struct poll_operation *given, struct view *view,
                uint64_t namespace_id, uint64_t next_start_ms);
/* The same for one that went through the log in vain: before the others. */
void polls_wait_again(struct poll *poll, const struct poll_operation *given, struct view *view,
                      uint64_t namespace_id);

/* Would the waiting poll @request be told to stop a task, or that its registration has ended? */
bool poll_is_outdated(struct request *request, struct view *view, uint64_t namespace_id);

/* Send the poll through the log. */
void poll_go(struct request *request);
void poll_answer_nothing(struct request *request);

/* The poll @request went through the log, and gave @response. True if it brought nothing, because
 * another took the task, and waits again: then the response is taken. */
bool polls_take_back(struct request *request, struct response *response);

#endif
