/* Reading and listing tasks. A GET with wait_ms waits up to that long for the task to end. */
#include <stdlib.h>

#include "api/access/access.h"
#include "api/access/scope.h"
#include "api/input/consistency.h"
#include "api/input/cursor.h"
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/render/render_tasks.h"
#include "api/render/render_waiting.h"
#include "api/thread/context.h"
#include "api/thread/watches.h"
#include "api/workers/handlers.h"
#include "api/workers/task_fields.h"
#include "base/core/memory.h"

/* --- GET of one task, which may wait --- */

/* The state (request.state) of a request that waits for its task to end. */
struct awaited {
    struct request *request;
    struct watch watch;
    struct subscriber subscriber; /* Schedules look_again() after the watch has fired. */
    struct deadline deadline;
    uint64_t until_ms; /* The end of the wait, on the loop's clock. */
};

static void get_from(struct request *request, struct view *view);

static void stop_waiting(struct awaited *awaited)
{
    watch_end(awaited->request->thread->watches, &awaited->watch);
    subscriber_cancel(&awaited->subscriber);
    deadline_disarm(&awaited->deadline);
    awaited->request->on_gone = NULL;
}

/* Reread the task from the local state. The read's consistency was ensured before the wait
 * began. */
static void look_again(struct awaited *awaited)
{
    struct request *request = awaited->request;
    struct view *view = reads_view_begin(request->thread->reads);

    stop_waiting(awaited);
    if (view == NULL) {
        request_fail(request, PROBLEM_INTERNAL, "could not read the state");
        return;
    }
    /* Recheck the rights: the token may have changed during the wait. */
    if (access_allow(request, request->right)) {
        get_from(request, view);
    }
    reads_view_end(request->thread->reads);
}

static void on_news(struct watch *watch, const struct watch_news *news)
{
    struct awaited *awaited = CONTAINER_OF(watch, struct awaited, watch);

    if (news->cause != WATCH_STALLED) {
        subscription_call_soon(&awaited->request->thread->subscription, &awaited->subscriber);
    }
}

static void on_change(struct subscriber *subscriber)
{
    look_again(CONTAINER_OF(subscriber, struct awaited, subscriber));
}

static void on_due(struct deadline *deadline)
{
    look_again(CONTAINER_OF(deadline, struct awaited, deadline));
}

static void on_gone(struct request *request)
{
    struct awaited *awaited = request->state;
    struct response response = {.status = 200};

    stop_waiting(awaited);
    request_respond(request, &response); /* The client is gone; this only releases the request. */
}

/* Start or resume waiting. Returns false if the wait has timed out, or the server is stopping. */
static bool wait_for_end(struct request *request, const struct view *view, uint64_t namespace_id,
                         struct slice id, uint64_t wait_ms)
{
    struct api_thread *thread = request->thread;
    struct awaited *awaited = request->state;

    if (awaited == NULL) {
        awaited = memory_new_zeroed(1, sizeof *awaited);
        awaited->request = request;
        awaited->watch.on_news = on_news;
        awaited->subscriber.on_change = on_change;
        awaited->deadline.on_due = on_due;
        awaited->until_ms = api_now_ms(thread) + wait_ms;
        request->state = awaited;
    }
    if (api_now_ms(thread) >= awaited->until_ms || thread->is_draining) {
        return false;
    }
    request->is_long_poll = true;
    request->on_gone = on_gone;
    deadlines_arm(&thread->deadlines, &awaited->deadline, awaited->until_ms - api_now_ms(thread));
    watch_begin(thread->watches, &awaited->watch, view, WATCH_TASK, namespace_id, id);
    return true;
}

static void look_up_task(struct request *request, struct view *view, struct slice id,
                         uint64_t wait_ms)
{
    struct response response = {.status = 200};
    struct task_values values;
    struct namespace_row ns;
    struct task_row row;
    enum status status;

    if (!page_namespace(request, view, &ns)) {
        return;
    }
    status = view_task(view, ns.id, id, &row);
    if (status == STATUS_OK && wait_ms > 0 &&
        (row.status == TASK_QUEUED || row.status == TASK_RUNNING) &&
        wait_for_end(request, view, ns.id, id, wait_ms)) {
        return;
    }
    if (status == STATUS_OK) {
        status = view_task_values(view, &row, &values);
    }
    if (status == STATUS_OK) {
        const struct render_scene scene = {view, ns.id, page_now_ms(request, view)};

        status = render_read_task(&response.body, &scene, &row, &values);
    }
    if (status != STATUS_OK) {
        response_close(&response);
        page_fail(request, view, status);
        return;
    }
    page_respond_row(request, view, row.revision, &response);
}

static enum status read_get(struct input *input, struct slice *id, uint64_t *wait_ms)
{
    static const char *const names[] = {"wait_ms", "consistency", "min_revision", NULL};
    enum status status = input_allow(input, names);

    *wait_ms = 0;
    if (status == STATUS_OK) {
        status = task_fields_path_id(input, id);
    }
    return status == STATUS_OK ? param_duration(input, "wait_ms", DURATION_WAIT, wait_ms) : status;
}

static void get_from(struct request *request, struct view *view)
{
    struct input input;
    uint64_t wait_ms;
    struct slice id;

    input_init(&input, request);
    if (read_get(&input, &id, &wait_ms) != STATUS_OK) {
        input_answer_refusal(&input);
    } else if (view == NULL) {
        consistency_read(request, get_from);
    } else {
        look_up_task(request, view, id, wait_ms);
    }
    input_close(&input);
}

void task_get(struct request *request)
{
    get_from(request, NULL);
}

/* --- Listing tasks --- */

struct task_list {
    struct page_query query;
    struct task_filter filter;
    bool with_values;
    struct page page;
    struct render_scene scene;
    enum status status;
};

static enum status take_status(struct input *input, struct task_filter *filter)
{
    struct slice text;

    filter->has_status = input_parameter(input, "status", &text);
    for (unsigned i = 0; i < TASK_STATUSES && filter->has_status; i++) {
        if (slice_equals_string(text, task_statuses[i])) {
            filter->status = (enum task_status)i;
            return STATUS_OK;
        }
    }
    return !filter->has_status
               ? STATUS_OK
               : input_refuse(input, PROBLEM_INVALID_FIELD, "status",
                              "status must be queued, running, succeeded, failed or cancelled");
}

static enum status take_filter(struct input *input, struct task_list *list)
{
    struct task_filter *filter = &list->filter;
    enum status status = param_name(input, "agent_id", &filter->agent_id);

    if (status == STATUS_OK) {
        status = param_name(input, "session_id", &filter->session_id);
    }
    if (status == STATUS_OK) {
        status = param_name(input, "user_id", &filter->user_id);
    }
    if (status == STATUS_OK) {
        status = param_name(input, "blocks", &filter->blocks);
    }
    if (status == STATUS_OK) {
        status = param_name(input, "parent", &filter->parent);
    }
    if (status == STATUS_OK) {
        status = param_flag(input, "values", &list->with_values);
    }
    return status == STATUS_OK ? take_status(input, filter) : status;
}

static uint64_t hash_filter(const struct request *request, const struct task_filter *filter)
{
    struct cursor_filters filters = {0};

    cursor_filters_add(&filters, slice_of_string("tasks"));
    cursor_filters_add(&filters, request->ns);
    cursor_filters_add(&filters, filter->agent_id);
    cursor_filters_add(&filters, filter->session_id);
    cursor_filters_add(&filters, filter->user_id);
    cursor_filters_add(&filters, filter->blocks);
    cursor_filters_add_number(&filters, filter->has_status ? 1 + (uint64_t)filter->status : 0);
    cursor_filters_add_number(&filters, filter->order);
    /* Hash "parent" only if it is set, so that other cursors keep the hash of older versions. */
    if (filter->parent.size > 0) {
        cursor_filters_add(&filters, filter->parent);
    }
    return cursor_filters_hash(&filters);
}

static enum status read_list(struct input *input, void *data)
{
    static const char *const names[] = {
        "agent_id", "session_id", "user_id", "blocks",      "parent",       "status", "values",
        "order",    "limit",      "cursor",  "consistency", "min_revision", NULL};
    struct task_list *list = data;
    enum status status = input_allow(input, names);

    if (status == STATUS_OK) {
        status = scope_tasks(input); /* Unlike this route, a transaction admits partial rights. */
    }
    if (status == STATUS_OK) {
        status = page_query_read(input, ORDER_DESC, &list->query);
    }
    if (status == STATUS_OK) {
        status = take_filter(input, list);
    }
    if (status != STATUS_OK) {
        return status;
    }
    list->filter.order = list->query.order;
    list->query.filters_hash = hash_filter(input->request, &list->filter);
    return page_query_cursor(input, &list->query);
}

static bool add_row(void *data, const struct task_row *row)
{
    struct task_list *list = data;
    struct task_values values;

    if (list->with_values) {
        list->status = view_task_values(list->scene.view, row, &values);
        if (list->status != STATUS_OK) {
            return false;
        }
    }
    if (!page_begin_row(&list->page)) {
        return false;
    }
    list->status = render_read_task(&list->page.response.body, &list->scene, row,
                                    list->with_values ? &values : NULL);
    return list->status == STATUS_OK && page_end_row(&list->page);
}

static void answer_list(struct request *request, struct view *view, void *data)
{
    struct task_list *list = data;
    struct namespace_row ns;
    enum status status;

    if (!page_namespace(request, view, &ns)) {
        return;
    }
    list->scene = (struct render_scene){view, ns.id, page_now_ms(request, view)};
    page_begin(&list->page, &list->query);
    status = view_tasks(view, ns.id, &list->filter, &list->query.position, add_row, list);
    status = status == STATUS_OK ? list->status : status;
    if (page_end(&list->page, &list->query, request, view, status)) {
        page_respond(&list->page, request, view);
    }
}

void tasks_list_from(struct request *request, struct view *view)
{
    struct task_list list = {0};
    const struct page_list page_list = {.run = tasks_list_from,
                                        .read = read_list,
                                        .answer = answer_list,
                                        .query = &list.query,
                                        .list = &list};

    page_run_list(request, view, &page_list);
}

void tasks_list(struct request *request)
{
    tasks_list_from(request, NULL);
}
