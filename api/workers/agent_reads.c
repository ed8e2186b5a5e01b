/* Reading and listing agents and their instances. */
#include "api/input/consistency.h"
#include "api/input/cursor.h"
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/render/render_tasks.h"
#include "api/workers/handlers.h"
#include "api/workers/worker_fields.h"
#include "base/text/grammar.h"

static void look_up_agent(struct request *request, struct view *view)
{
    struct response response = {.status = 200};
    struct agent_counts counts;
    struct namespace_row ns;
    struct agent_row row;
    enum status status;

    if (!page_namespace(request, view, &ns)) {
        return;
    }
    status = look_agent(view, ns.id, request->captures[0], &row, &counts);
    if (status == STATUS_OK) {
        status = look_exact_counts(view, ns.id, &row, &counts);
    }
    if (status != STATUS_OK) {
        page_fail(request, view, status);
        return;
    }
    render_agent(&response.body, &row, &counts);
    page_respond_row(request, view, row.revision, &response);
}

static void look_up_instance(struct request *request, struct view *view)
{
    struct response response = {.status = 200};
    struct namespace_row ns;
    struct instance_row row;
    enum status status;

    if (!page_namespace(request, view, &ns)) {
        return;
    }
    status = look_instance(view, ns.id, request->captures[0], request->captures[1], &row);
    if (status != STATUS_OK) {
        page_fail(request, view, status);
        return;
    }
    render_revision(&response, view->state->revision);
    render_instance(&response.body, &row);
    request_respond(request, &response);
}

static void get_one(struct request *request, reads_serve_cb serve)
{
    static const char *const names[] = {"consistency", "min_revision", NULL};
    struct input input;
    struct slice id;
    enum status status = STATUS_OK;

    input_init(&input, request);
    status = input_allow(&input, names);
    for (unsigned i = 0; i < request->n_captures && status == STATUS_OK; i++) {
        status = worker_fields_path_id(&input, i, &id);
    }
    if (status == STATUS_OK) {
        consistency_read(request, serve);
    } else {
        input_answer_refusal(&input);
    }
    input_close(&input);
}

void agent_get(struct request *request)
{
    get_one(request, look_up_agent);
}

void instance_get(struct request *request)
{
    get_one(request, look_up_instance);
}

/* --- Lists --- */

struct agent_list {
    struct page_query query;
    struct page page;
    struct view *view;
    uint64_t namespace_id;
    enum status status; /* Of add_agent(). */
};

static enum status read_list(struct input *input, void *data)
{
    struct agent_list *list = data;
    struct cursor_filters filters = {0};

    cursor_filters_add(&filters, slice_of_string("agents"));
    cursor_filters_add(&filters, input->request->ns);
    cursor_filters_add(&filters, input->request->n_captures == 0 ? slice_of(NULL, 0)
                                                                 : input->request->captures[0]);
    return page_query_unfiltered(input, ORDER_ASC, &filters, &list->query);
}

static bool add_agent(void *data, const struct agent_row *row, const struct agent_counts *counts)
{
    struct agent_list *list = data;
    struct agent_counts exact = *counts;

    list->status = look_exact_counts(list->view, list->namespace_id, row, &exact);
    if (list->status != STATUS_OK || !page_begin_row(&list->page)) {
        return false;
    }
    render_agent(&list->page.response.body, row, &exact);
    return page_end_row(&list->page);
}

static bool add_instance(void *data, const struct instance_row *row)
{
    struct agent_list *list = data;

    if (!page_begin_row(&list->page)) {
        return false;
    }
    render_instance(&list->page.response.body, row);
    return page_end_row(&list->page);
}

static void answer_list(struct request *request, struct view *view, void *data)
{
    struct agent_list *list = data;
    struct page_query *query = &list->query;
    struct namespace_row ns;
    enum status status;

    if (!page_namespace(request, view, &ns)) {
        return;
    }
    if (request->n_captures > 0 && !grammar_is_id(request->captures[0])) {
        page_fail(request, view, STATUS_NOT_FOUND); /* No agent has such an id. */
        return;
    }
    list->view = view;
    list->namespace_id = ns.id;
    page_begin(&list->page, query);
    status = request->n_captures == 0
                 ? look_agents(view, ns.id, query->order, &query->position, add_agent, list)
                 : look_instances(view, ns.id, request->captures[0], query->order, &query->position,
                                  add_instance, list);
    status = status == STATUS_OK ? list->status : status;
    if (page_end(&list->page, query, request, view, status)) {
        page_respond(&list->page, request, view);
    }
}

static void run_list(struct request *request, struct view *view)
{
    struct agent_list list = {0};
    const struct page_list page_list = {.run = run_list,
                                        .read = read_list,
                                        .answer = answer_list,
                                        .query = &list.query,
                                        .list = &list};

    page_run_list(request, view, &page_list);
}

void agents_list(struct request *request)
{
    run_list(request, NULL);
}

void instances_list(struct request *request)
{
    run_list(request, NULL);
}
