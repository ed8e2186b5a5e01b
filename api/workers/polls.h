/* Waiting polls. A poll is an instance's request for work: it acts as a heartbeat, completes tasks,
 * and returns new tasks and the tasks to stop (poll_requests.c). If there is nothing to return, the
 * poll waits here. Each api thread has one struct polls. */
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

/* The state (request.state) of a poll that waits, or may wait again. */
struct poll {
    struct request *request;
    uint64_t since_ms; /* Start of the wait. This and @until_ms use the loop's clock. */
    uint64_t until_ms;
    uint64_t epoch;
    uint32_t take;
    /* Private. */
    struct link link;           /* In agent->waiting, or in polls->submitted. */
    struct polled_agent *agent; /* NULL unless the poll is waiting. */
    struct deadline deadline;
    struct poll_holdings *holdings; /* Watches the held tasks while the poll waits. */
    bool is_submitted;              /* The poll was submitted to the log to take a ready task. */
    bool is_orphaned;               /* The poll's namespace was deleted or replaced. */
};

/* Make @poll wait until there is work or it times out; @view had no work for it. @next_start_ms
 * is the cluster time until which a pause or rate limit delays the agent's tasks, or 0 if none
 * does. */
void polls_wait(struct poll *poll, const struct poll_operation *given, struct view *view,
                uint64_t namespace_id, uint64_t next_start_ms);
/* Like polls_wait(), for a poll that was submitted to the Raft log but got no task. It goes to
 * the front of the agent's queue. */
void polls_wait_again(struct poll *poll, const struct poll_operation *given, struct view *view,
                      uint64_t namespace_id);

/* True if the waiting poll @request must return, because its worker has to stop a task or its
 * registration has ended. */
bool poll_is_outdated(struct request *request, struct view *view, uint64_t namespace_id);

/* Submit the poll to the Raft log. */
void poll_submit(struct request *request);
void poll_answer_nothing(struct request *request);

/* The on_written callback of a poll. Returns true, and consumes @response, if the poll got
 * nothing (for example, another instance took the task) and now waits again. */
bool polls_wait_if_empty(struct request *request, struct response *response);

#endif
