/* Reading and listing agents and their instances. */
#include "api/input/consistency.h"
#include "api/input/cursor.h"
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/ranked_list.h"
#include "api/render/render.h"
#include "api/render/render_waiting.h"
#include "api/workers/handlers.h"
#include "api/workers/worker_fields.h"
#include "base/text/grammar.h"

/* Look up the namespace and fill @scene. On failure, responds with an error and returns false. */
static bool open_scene(struct request *request, struct view *view, struct render_scene *scene)
{
    struct namespace_row ns;

    if (!page_namespace(request, view, &ns)) {
        return false;
    }
    *scene = (struct render_scene){view, ns.id, page_now_ms(request, view)};
    return true;
}

/* Send @response if @status is STATUS_OK, and otherwise the error for @status. Consumes
 * @response. */
static void respond(struct request *request, struct view *view, enum status status,
                    struct response *response)
{
    if (status != STATUS_OK) {
        response_close(response);
        page_fail(request, view, status);
        return;
    }
    render_revision(response, view->state->revision);
    request_respond(request, response);
}

/* --- A single agent or instance --- */

static void look_up_agent(struct request *request, struct view *view)
{
    struct response response = {.status = 200};
    struct render_scene scene;
    struct agent_counts counts;
    struct agent_row row;
    enum status status;

    if (!open_scene(request, view, &scene)) {
        return;
    }
    status = view_agent(view, scene.namespace_id, request->captures[0], &row, &counts);
    if (status == STATUS_OK) {
        status = render_read_agent(&response.body, &scene, &row, &counts);
    }
    if (status == STATUS_OK) {
        page_respond_row(request, view, row.revision, &response);
    } else {
        respond(request, view, status, &response);
    }
}

static void look_up_summary(struct request *request, struct view *view)
{
    struct response response = {.status = 200};
    struct render_scene scene;
    struct summary summary;
    enum status status;

    if (!open_scene(request, view, &scene)) {
        return;
    }
    status = summary_make(view, scene.namespace_id, request->captures[0], scene.now_ms, &summary);
    if (status == STATUS_OK) {
        render_summary(&response.body, &scene, &summary);
    }
    respond(request, view, status, &response);
}

static void look_up_instance(struct request *request, struct view *view)
{
    struct response response = {.status = 200};
    struct render_scene scene;
    struct instance_row row;
    enum status status;

    if (!open_scene(request, view, &scene)) {
        return;
    }
    status =
        view_instance(view, scene.namespace_id, request->captures[0], request->captures[1], &row);
    if (status == STATUS_OK) {
        status = render_read_instance(&response.body, &scene, &row);
    }
    respond(request, view, status, &response);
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

void agent_summary_get(struct request *request)
{
    get_one(request, look_up_summary);
}

void instance_get(struct request *request)
{
    get_one(request, look_up_instance);
}

/* --- Lists --- */

struct agent_list {
    struct page_query query;
    struct page page;
    struct render_scene scene;
    enum status status; /* The result of rendering the last row. */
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

    if (!page_begin_row(&list->page)) {
        return false;
    }
    list->status = render_read_agent(&list->page.response.body, &list->scene, row, counts);
    return list->status == STATUS_OK && page_end_row(&list->page);
}

static bool add_instance(void *data, const struct instance_row *row)
{
    struct agent_list *list = data;

    if (!page_begin_row(&list->page)) {
        return false;
    }
    list->status = render_read_instance(&list->page.response.body, &list->scene, row);
    return list->status == STATUS_OK && page_end_row(&list->page);
}

static void answer_list(struct request *request, struct view *view, void *data)
{
    struct agent_list *list = data;
    struct page_query *query = &list->query;
    enum status status;

    if (!open_scene(request, view, &list->scene)) {
        return;
    }
    if (request->n_captures > 0 && !grammar_is_id(request->captures[0])) {
        page_fail(request, view, STATUS_NOT_FOUND); /* No agent has such an id. */
        return;
    }
    page_begin(&list->page, query);
    status = request->n_captures == 0
                 ? view_agents(view, list->scene.namespace_id, query->order, &query->position,
                               add_agent, list)
                 : view_instances(view, list->scene.namespace_id, request->captures[0],
                                  query->order, &query->position, add_instance, list);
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

/* --- The agents of all namespaces --- */

/* Omits the agent's metadata: it is namespace data, which the "monitor" right may not read. */
static enum status render_ranked(struct request *request, struct view *view,
                                 const struct namespace_row *ns, const struct ranked *place,
                                 struct buffer *text)
{
    const struct render_scene scene = {view, ns->id, page_now_ms(request, view)};
    struct agent_counts counts;
    struct agent_row row;
    enum status status =
        view_agent(view, ns->id, slice_of(place->agent_id, place->agent_id_size), &row, &counts);

    if (status == STATUS_OK) {
        row.metadata = slice_of_string("{}");
        status = render_read_agent(text, &scene, &row, &counts);
    }
    if (status == STATUS_OK) {
        render_reopen(text);
        render_member_text_or_null(text, ",\"namespace\":", ns->name);
        buffer_append_byte(text, '}');
    }
    return status;
}

static void run_ranked(struct request *request, struct view *view)
{
    static const char *const names[] = {"sort", "limit", "consistency", "min_revision", NULL};
    static const struct ranked_list list = {
        .run = run_ranked,
        .parameters = names,
        .sorts = {{"wait", RANKING_WAIT}, {"failure", RANKING_FAILURE}},
        .render = render_ranked};

    ranked_list_run(request, view, &list);
}

void all_agents_list(struct request *request)
{
    run_ranked(request, NULL);
}
