/* on_change() runs when the state changes, or when an agent's pause or rate limit lets a task
 * start. It finds the agents with ready tasks, and submits as many waiting polls to the Raft log as
 * these tasks need, in order of arrival. The tasks are divided into shares for the nodes
 * (poll_shares.h), and then among the threads of a node (poll_turns.h).
 *
 * The node or thread that is responsible for a task may have no waiting poll, or its poll may fail.
 * So the others check again after a short delay, and try to take the remaining tasks. If no other
 * node took a task, this node ignores the shares for a while. Several nodes may do that at once:
 * one gets the task, and the polls of the others return to the front of their queues. */
#include "api/workers/polls.h"

#include <stdlib.h>

#include "api/dispatch/write.h"
#include "api/thread/context.h"
#include "api/thread/node_status.h"
#include "api/thread/reads.h"
#include "api/workers/poll_holdings.h"
#include "api/workers/poll_shares.h"
#include "api/workers/poll_turns.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "storage/state/change.h"
#include "storage/tasks/task_view.h"

/* If more change records than this are unread, skip them, and recheck all agents and polls. */
#define MOST_CHANGES 2000u
/* Delay before a thread checks whether the tasks that it left to other nodes are still ready. */
#define SHARED_MS 10u
/* Delay before a thread rechecks the tasks that it left to other threads. */
#define LEFT_MS 100u
/* If the other nodes do not take their share of an agent's tasks, this node tries to take all of
 * that agent's tasks for this long. */
#define ALONE_MS 10000u

/* An agent that has waiting polls on this thread. */
struct polled_agent {
    struct link link; /* List node in polls->agents. */
    struct polls *polls;
    uint64_t namespace_id;
    struct queue waiting;
    bool has_news;
    /* The revision in which the agent's tasks last changed; a time if on_start_due() set it. */
    uint64_t changed;
    uint64_t round; /* How often @again has fired without a change to @changed. */
    /* Object id of the first ready task when leave_to_nodes() last ran; 0 if it has not run. */
    uint64_t left;
    struct deadline again; /* Timer to recheck the tasks left to other nodes or threads. */
    uint64_t again_ms;     /* When @again fires, on the loop's clock; 0 if it is not armed. */
    uint64_t left_at;      /* The value of @changed when @again was armed. */
    bool is_overdue;       /* @again has fired, and serve_agent() has not run since. */
    struct deadline start;
    uint64_t next_start_ms; /* The cluster time for which @start was last armed. */
    uint64_t resumed_ms;    /* The cluster time for which @start last fired. */
    uint8_t id_size;
    uint8_t id[LIMIT_ID_BYTES];
};

struct polls {
    struct api_thread *thread;
    struct subscriber subscriber;
    uint64_t seen; /* The revision up to which changes were processed. */
    struct queue agents;
    struct queue
        submitted;     /* Polls that stopped waiting, and that send_submitted() handles next. */
    bool has_deletion; /* The changes just processed include a namespace deletion. */
};

static void on_change(struct subscriber *subscriber);
static void on_again(struct deadline *deadline);
static void on_start_due(struct deadline *deadline);

struct polls *polls_new(struct api_thread *thread)
{
    struct polls *polls = memory_new_zeroed(1, sizeof *polls);

    polls->thread = thread;
    polls->subscriber.on_change = on_change;
    queue_init(&polls->agents);
    queue_init(&polls->submitted);
    return polls;
}

void polls_free(struct polls *polls)
{
    CHECK(queue_is_empty(&polls->agents));
    subscriber_cancel(&polls->subscriber);
    free(polls);
}

/* --- Waiting --- */

static struct slice id_of(const struct polled_agent *agent)
{
    return slice_of(agent->id, agent->id_size);
}

static struct poll_turn turn_of(const struct polled_agent *agent)
{
    return (struct poll_turn){.turns = agent->polls->thread->turns,
                              .namespace_id = agent->namespace_id,
                              .agent_id = id_of(agent),
                              .revision = agent->changed,
                              .round = agent->round};
}

static struct polled_agent *find_agent(struct polls *polls, uint64_t namespace_id, struct slice id)
{
    for (struct link *link = queue_first(&polls->agents); link != NULL;
         link = queue_next(&polls->agents, link)) {
        struct polled_agent *agent = CONTAINER_OF(link, struct polled_agent, link);

        if (agent->namespace_id == namespace_id && slice_equals(id_of(agent), id)) {
            return agent;
        }
    }
    return NULL;
}

static struct polled_agent *ensure_agent(struct polls *polls, uint64_t namespace_id,
                                         struct slice id)
{
    struct polled_agent *agent = find_agent(polls, namespace_id, id);

    if (agent == NULL) {
        agent = memory_new_zeroed(1, sizeof *agent);
        agent->namespace_id = namespace_id;
        memcpy(agent->id, id.data, id.size);
        agent->id_size = (uint8_t)id.size;
        agent->polls = polls;
        agent->start.on_due = on_start_due;
        agent->again.on_due = on_again;
        queue_init(&agent->waiting);
        queue_push(&polls->agents, &agent->link);
    }
    return agent;
}

/* Does not free @poll, which its request owns. Frees the agent if this was its last poll. */
static void stop_waiting(struct poll *poll)
{
    struct polled_agent *agent = poll->agent;

    CHECK(agent != NULL);
    poll->agent = NULL;
    poll->request->on_gone = NULL;
    poll_holdings_end(poll->holdings);
    poll->holdings = NULL;
    deadline_disarm(&poll->deadline);
    queue_remove(&poll->link);
    if (queue_is_empty(&agent->waiting)) {
        queue_remove(&agent->link);
        deadline_disarm(&agent->start);
        deadline_disarm(&agent->again);
        free(agent);
    }
}

static void end_wait(struct polls *polls, struct poll *poll)
{
    stop_waiting(poll);
    queue_push(&polls->submitted, &poll->link);
}

/* Submit or finish the polls that end_wait() has queued. end_wait() cannot do this itself: an
 * immediate response lets the connection start its next request, which may be a poll and change the
 * queues while they are being iterated. */
static void send_submitted(struct polls *polls)
{
    struct link *link;

    while ((link = queue_pop(&polls->submitted)) != NULL) {
        struct poll *poll = CONTAINER_OF(link, struct poll, link);

        if (poll->is_orphaned) {
            poll_answer_nothing(poll->request);
        } else {
            poll_submit(poll->request);
        }
    }
}

static void on_due(struct deadline *deadline)
{
    struct poll *poll = CONTAINER_OF(deadline, struct poll, deadline);

    stop_waiting(poll);
    poll_answer_nothing(poll->request);
}

static void on_gone(struct request *request)
{
    stop_waiting(request->state);
    poll_answer_nothing(request); /* The client is gone; this only releases the request. */
}

/* The worker has to stop one of its tasks. */
static void on_stop(struct request *request)
{
    stop_waiting(request->state);
    poll_submit(request);
}

/* A new poll of an instance replaces its earlier one, which gets an empty response. */
static void withdraw_earlier(struct polled_agent *agent, const struct poll *poll)
{
    for (struct link *link = queue_first(&agent->waiting); link != NULL;
         link = queue_next(&agent->waiting, link)) {
        struct poll *earlier = CONTAINER_OF(link, struct poll, link);

        if (earlier != poll && earlier->epoch == poll->epoch) {
            stop_waiting(earlier); /* Does not free @agent, as @poll still waits. */
            poll_answer_nothing(earlier->request);
            return;
        }
    }
}

/* Recheck the agent at cluster time @until_ms, when it may start a task. The timer waits an
 * extra millisecond, because rounding could otherwise make the poll reach the Raft log too
 * early. */
static void await_next_start(struct polled_agent *agent, const struct view *view, uint64_t until_ms)
{
    uint64_t state_ms = view->state->time_ms;
    uint64_t now_ms = view->now_ms > state_ms ? view->now_ms : state_ms;

    if (until_ms > now_ms && until_ms != agent->next_start_ms) {
        agent->next_start_ms = until_ms;
        deadline_disarm(&agent->start);
        deadlines_arm(&agent->polls->thread->deadlines, &agent->start, until_ms - now_ms + 1);
    }
}

/* Recheck the agent within @delay_ms, in case other nodes or threads do not take its tasks. */
static void leave(struct polled_agent *agent, uint64_t delay_ms)
{
    struct api_thread *thread = agent->polls->thread;
    uint64_t until_ms = api_now_ms(thread) + delay_ms;

    if (agent->again_ms == 0 || until_ms < agent->again_ms) {
        agent->again_ms = until_ms;
        agent->left_at = agent->changed;
        deadline_disarm(&agent->again);
        deadlines_arm(&thread->deadlines, &agent->again, delay_ms);
    }
}

static void begin_waiting(struct poll *poll, const struct poll_operation *given, struct view *view,
                          uint64_t namespace_id, bool is_first)
{
    struct request *request = poll->request;
    struct api_thread *thread = request->thread;
    struct polls *polls = thread->polls;
    bool was_idle = queue_is_empty(&polls->agents);

    poll->agent = ensure_agent(polls, namespace_id, request->captures[0]);
    if (poll->agent->changed == 0) {
        poll->agent->changed = view->state->revision;
    }
    if (is_first) {
        queue_push_front(&poll->agent->waiting, &poll->link);
    } else {
        queue_push(&poll->agent->waiting, &poll->link);
    }
    poll->deadline.on_due = on_due;
    deadlines_arm(&thread->deadlines, &poll->deadline, poll->until_ms - api_now_ms(thread));
    poll->holdings = poll_holdings_begin(request, given, view, namespace_id, on_stop);
    request->is_long_poll = true;
    request->on_gone = on_gone;
    withdraw_earlier(poll->agent, poll);
    if (was_idle || view->state->revision < polls->seen) {
        polls->seen = view->state->revision;
    }
    if (!polls->subscriber.is_waiting) {
        subscription_wait(&thread->subscription, &polls->subscriber, polls->seen);
    }
}

void polls_wait(struct poll *poll, const struct poll_operation *given, struct view *view,
                uint64_t namespace_id, uint64_t next_start_ms)
{
    begin_waiting(poll, given, view, namespace_id, false);
    await_next_start(poll->agent, view, next_start_ms);
}

void polls_wait_again(struct poll *poll, const struct poll_operation *given, struct view *view,
                      uint64_t namespace_id)
{
    struct poll_turn turn;
    uint64_t next_start_ms;

    begin_waiting(poll, given, view, namespace_id, true);
    /* A failed lookup is ignored, because the store has reported the damage. */
    if (view_next_start(view, namespace_id, given->agent_id, &next_start_ms) == STATUS_OK) {
        await_next_start(poll->agent, view, next_start_ms);
    }
    if (poll->is_submitted) { /* Another instance got the task. */
        poll->is_submitted = false;
        turn = turn_of(poll->agent);
        poll_turn_note_others(&turn);
    }
    leave(poll->agent, LEFT_MS);
}

/* --- Reacting to changes --- */

static void note_news(struct polled_agent *agent, uint64_t revision)
{
    agent->has_news = true;
    agent->changed = revision;
    agent->round = 0;
}

/* An instance has changed, for example because another process registered under its name or its
 * lease expired. Queue its waiting poll, if any, for submission, so that the worker finds out. */
static void tell_instance(struct polls *polls, const struct change *change)
{
    struct polled_agent *agent = find_agent(polls, change->namespace_id, change->agent_id);
    struct slice id = slice_from(change->name, change->agent_id.size + 1); /* Skip "AGENT/". */
    struct link *link = agent == NULL ? NULL : queue_first(&agent->waiting);

    for (; link != NULL; link = queue_next(&agent->waiting, link)) {
        struct poll *poll = CONTAINER_OF(link, struct poll, link);

        if (slice_equals(poll->request->captures[1], id)) {
            end_wait(polls, poll);
            return;
        }
    }
}

static void note_change(void *data, const struct change *change)
{
    struct polls *polls = data;
    struct polled_agent *agent;

    if (change->resource == RESOURCE_INSTANCE) {
        tell_instance(polls, change);
    } else if (change->resource == RESOURCE_TASK || change->resource == RESOURCE_AGENT) {
        agent = find_agent(polls, change->namespace_id, change->agent_id);
        if (agent != NULL) {
            note_news(agent, polls->seen + 1);
        }
    } else if (change->resource == RESOURCE_NAMESPACE && change->action == CHANGE_DELETE) {
        polls->has_deletion = true;
    }
}

/* Queue the polls of @agent for which poll_is_outdated() is true. Used if change records were
 * skipped. This may free @agent. */
static void tell_outdated(struct polls *polls, struct view *view, struct polled_agent *agent)
{
    struct link *link = queue_first(&agent->waiting);

    while (link != NULL) {
        struct poll *poll = CONTAINER_OF(link, struct poll, link);

        link = queue_next(&agent->waiting, link);
        if (poll_is_outdated(poll->request, view, agent->namespace_id)) {
            end_wait(polls, poll);
        }
    }
}

/* End the polls whose namespace is gone, without an error: the next poll may reach a namespace of
 * the same name, here or in another cluster. */
static void end_orphans(struct polls *polls, struct view *view)
{
    struct link *next = queue_first(&polls->agents);

    polls->has_deletion = false;
    while (next != NULL) {
        struct polled_agent *agent = CONTAINER_OF(next, struct polled_agent, link);
        struct slice name;
        bool is_gone = view_namespace_name(view, agent->namespace_id, &name) == STATUS_NOT_FOUND;
        struct link *link = is_gone ? queue_first(&agent->waiting) : NULL;

        next = queue_next(&polls->agents, next);
        while (link != NULL) {
            struct poll *poll = CONTAINER_OF(link, struct poll, link);

            /* Advance first: end_wait() frees the agent with its last poll. */
            link = queue_next(&agent->waiting, link);
            poll->is_orphaned = true;
            end_wait(polls, poll);
        }
    }
}

static void note_changes(struct polls *polls, struct view *view)
{
    uint64_t newest = view->state->revision;
    bool is_whole =
        change_catch_up(view->txn, &polls->seen, newest, MOST_CHANGES, note_change, polls);
    struct link *link;

    if (polls->has_deletion || !is_whole) {
        end_orphans(polls, view);
    }
    if (is_whole) {
        return;
    }
    link = queue_first(&polls->agents);
    while (link != NULL) {
        struct polled_agent *agent = CONTAINER_OF(link, struct polled_agent, link);

        link = queue_next(&polls->agents, link);
        note_news(agent, newest);
        tell_outdated(polls, view, agent);
    }
}

/* How many tasks the waiting polls can take. Stops counting once it reaches LIMIT_HELD_TASKS. */
static uint32_t count_wanted(const struct polled_agent *agent)
{
    uint32_t n = 0;

    for (struct link *link = queue_first(&agent->waiting); link != NULL && n < LIMIT_HELD_TASKS;
         link = queue_next(&agent->waiting, link)) {
        n += CONTAINER_OF(link, struct poll, link)->take;
    }
    return n;
}

/* Give the other nodes SHARED_MS to take their shares of the ready tasks. @first is the object
 * id of the first ready task; if it differs from the last call's, the timer restarts. */
static void leave_to_nodes(struct polled_agent *agent, uint64_t first)
{
    if (agent->left != first) {
        agent->left = first;
        agent->again_ms = 0;
    }
    leave(agent, SHARED_MS);
}

/* How many ready tasks this node tries to take now. The rest are left to the other nodes. */
static uint32_t count_own(struct polled_agent *agent, const struct poll_turn *turn,
                          const struct ready_view *ready)
{
    struct api_thread *thread = agent->polls->thread;
    uint64_t now_ms = api_now_ms(thread);
    uint32_t n;

    if (agent->is_overdue && ready->first != 0 && ready->first == agent->left) {
        poll_turn_note_alone(turn, now_ms + ALONE_MS);
        return ready->n_tasks;
    }
    if (ready->n_tasks == 0 || poll_turn_go_alone(turn, now_ms)) {
        return ready->n_tasks;
    }
    n = poll_share(api_node_status(thread), agent->changed, ready->n_tasks);
    if (n < ready->n_tasks) {
        leave_to_nodes(agent, ready->first);
    }
    return n;
}

/* Queue the agent's first waiting polls for submission, as many as this thread has tasks for. */
static void serve_agent(struct polls *polls, struct view *view, struct polled_agent *agent)
{
    const struct poll_turn turn = turn_of(agent);
    struct link *link = queue_first(&agent->waiting);
    uint32_t wanted = count_wanted(agent);
    uint32_t n_members = api_node_status(polls->thread)->n_members;
    struct ready_view ready;
    uint32_t n_own;
    uint32_t n;

    agent->has_news = false;
    if (view_ready(view, agent->namespace_id, id_of(agent), agent->resumed_ms,
                   (poll_turn_taken(&turn) + wanted) * (n_members > 0 ? n_members : 1),
                   &ready) != STATUS_OK) {
        return; /* The lookup failed, and the store has reported the damage. */
    }
    await_next_start(agent, view, ready.next_start_ms);
    n_own = count_own(agent, &turn, &ready);
    agent->is_overdue = false;
    n = poll_turn_take(&turn, n_own, wanted);
    if (n < wanted && n < n_own) {
        leave(agent, LEFT_MS);
    }
    while (link != NULL && n > 0) {
        struct poll *poll = CONTAINER_OF(link, struct poll, link);

        /* Advance first: end_wait() frees the agent with its last poll. */
        link = queue_next(&agent->waiting, link);
        if (poll->take > 0) {
            n -= poll->take < n ? poll->take : n;
            poll->is_submitted = true;
            end_wait(polls, poll);
        }
    }
}

static void end_all(struct polls *polls)
{
    while (!queue_is_empty(&polls->agents)) {
        struct polled_agent *agent =
            CONTAINER_OF(queue_first(&polls->agents), struct polled_agent, link);
        struct poll *poll = CONTAINER_OF(queue_first(&agent->waiting), struct poll, link);

        stop_waiting(poll);
        poll_answer_nothing(poll->request);
    }
}

static void on_change(struct subscriber *subscriber)
{
    struct polls *polls = CONTAINER_OF(subscriber, struct polls, subscriber);
    struct api_thread *thread = polls->thread;
    struct link *link;
    struct view *view;

    if (thread->is_draining) {
        end_all(polls);
        return;
    }
    view = reads_view_begin(thread->reads);
    if (view == NULL) {
        end_all(polls);
        return;
    }
    note_changes(polls, view);
    link = queue_first(&polls->agents);
    while (link != NULL) {
        struct polled_agent *agent = CONTAINER_OF(link, struct polled_agent, link);

        link = queue_next(&polls->agents, link);
        if (agent->has_news) {
            serve_agent(polls, view, agent);
        }
    }
    reads_view_end(thread->reads);
    send_submitted(polls);
    if (!queue_is_empty(&polls->agents) && !polls->subscriber.is_waiting) {
        subscription_wait(&thread->subscription, &polls->subscriber, polls->seen);
    }
}

static void on_start_due(struct deadline *deadline)
{
    struct polled_agent *agent = CONTAINER_OF(deadline, struct polled_agent, start);

    agent->resumed_ms = agent->next_start_ms;
    /* Pass the start time in place of a revision. Dividing the tasks only needs a new value that
     * is the same on all threads. */
    note_news(agent, agent->next_start_ms);
    on_change(&agent->polls->subscriber);
}

static void on_again(struct deadline *deadline)
{
    struct polled_agent *agent = CONTAINER_OF(deadline, struct polled_agent, again);

    agent->again_ms = 0;
    agent->is_overdue = true;
    agent->has_news = true;
    agent->round += agent->left_at == agent->changed ? 1 : 0;
    on_change(&agent->polls->subscriber);
}
