#include "api/workers/poll_holdings.h"

#include <stdlib.h>

#include "api/thread/context.h"
#include "api/thread/reads.h"
#include "api/thread/watches.h"
#include "base/core/memory.h"
#include "storage/tasks/held.h"
#include "storage/tasks/task.h"
#include "storage/tasks/task_view.h"

struct holding {
    struct watch watch; /* watch_name() returns the task id. */
    struct poll_holdings *all;
    uint64_t epoch;
    bool has_news;
};

struct poll_holdings {
    struct request *request;
    handler_cb on_stop;
    uint64_t namespace_id;
    struct subscriber subscriber; /* Schedules on_turn() after a watch has fired. */
    uint32_t n_tasks;
    struct holding tasks[];
};

static void on_news(struct watch *watch, const struct watch_news *news)
{
    struct holding *holding = CONTAINER_OF(watch, struct holding, watch);
    struct poll_holdings *holdings = holding->all;

    if (news->cause != WATCH_STALLED) {
        holding->has_news = true;
        subscription_call_soon(&holdings->request->thread->subscription, &holdings->subscriber);
    }
}

/* True if the held attempt is still current and not cancelled. The task's instance is
 * deliberately ignored: otherwise two instances that report the same epoch would wake each other
 * forever. */
static bool is_current(struct view *view, const struct holding *holding)
{
    struct task_row row;

    return view_task(view, holding->all->namespace_id, watch_name(&holding->watch), &row) ==
               STATUS_OK &&
           task_is_unfinished(&row) && row.epoch == holding->epoch && row.cancelled_at_ms == 0;
}

static bool are_current(struct view *view, struct poll_holdings *holdings)
{
    struct namespace_row ns;

    if (view_namespace(view, holdings->request->ns, &ns) != STATUS_OK ||
        ns.id != holdings->namespace_id) {
        return false;
    }
    for (uint32_t i = 0; i < holdings->n_tasks; i++) {
        struct holding *holding = &holdings->tasks[i];

        if (holding->has_news && !is_current(view, holding)) {
            return false;
        }
        holding->has_news = false;
    }
    return true;
}

static void on_turn(struct subscriber *subscriber)
{
    struct poll_holdings *holdings = CONTAINER_OF(subscriber, struct poll_holdings, subscriber);
    struct api_thread *thread = holdings->request->thread;
    struct view *view = thread->is_draining ? NULL : reads_view_begin(thread->reads);
    bool must_stop;

    if (view == NULL) {
        /* Leave the poll waiting. on_change() in polls.c ends all waiting polls at shutdown, or
         * if it cannot open a view either. */
        return;
    }
    must_stop = !are_current(view, holdings);
    reads_view_end(thread->reads);
    if (must_stop) {
        holdings->on_stop(holdings->request);
    }
}

struct poll_holdings *poll_holdings_begin(struct request *request,
                                          const struct poll_operation *poll, struct view *view,
                                          uint64_t namespace_id, handler_cb on_stop)
{
    struct poll_holdings *holdings;

    if (poll->n_held == 0) {
        return NULL;
    }
    holdings = memory_new_zeroed(1, sizeof *holdings + poll->n_held * sizeof *holdings->tasks);
    holdings->request = request;
    holdings->on_stop = on_stop;
    holdings->namespace_id = namespace_id;
    holdings->subscriber.on_change = on_turn;
    for (uint32_t i = 0; i < poll->n_held; i++) {
        struct holding *holding = &holdings->tasks[holdings->n_tasks];

        if (held_is_completed(poll, poll->held[i].id)) {
            continue;
        }
        holdings->n_tasks++;
        holding->watch.on_news = on_news;
        holding->all = holdings;
        holding->epoch = poll->held[i].epoch;
        watch_begin(request->thread->watches, &holding->watch, view, WATCH_TASK, namespace_id,
                    poll->held[i].id);
        /* The watch reports only later changes, so check whether the attempt is already over. */
        if (!is_current(view, holding)) {
            on_news(&holding->watch, &(struct watch_news){.cause = WATCH_OTHER});
        }
    }
    return holdings;
}

void poll_holdings_end(struct poll_holdings *holdings)
{
    if (holdings == NULL) {
        return;
    }
    for (uint32_t i = 0; i < holdings->n_tasks; i++) {
        watch_end(holdings->request->thread->watches, &holdings->tasks[i].watch);
    }
    subscriber_cancel(&holdings->subscriber);
    free(holdings);
}
