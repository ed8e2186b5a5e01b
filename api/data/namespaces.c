/* The handlers of namespaces and their statistics. */
#include "api/data/handlers.h"
#include "api/dispatch/write.h"
#include "api/input/fields.h"
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/thread/reads.h"

/* --- writes: from what the client asks for to operations --- */

/* The router has checked the name. */
static enum status begin_operation(struct input *input, enum operation_kind kind,
                                   struct operation *operation)
{
    static const char *const names[] = {NULL};
    enum status status = input_allow(input, names);

    operation->kind = kind;
    operation->ns.name = input->request->ns;
    return status == STATUS_OK ? param_conditions(input, &operation->preconditions) : status;
}

static enum status put_operation(struct input *input, struct operation *operation)
{
    enum status status = begin_operation(input, OPERATION_NAMESPACE_PUT, operation);
    const json_t *object;

    if (status == STATUS_OK) {
        status = input_object(input, true, fields_namespace_outline, &object);
    }
    return status == STATUS_OK ? fields_namespace(input, object, FIELDS_PUT, &operation->ns)
                               : status;
}

static enum status patch_operation(struct input *input, struct operation *operation)
{
    enum status status = begin_operation(input, OPERATION_NAMESPACE_PATCH, operation);
    const json_t *object;

    if (status == STATUS_OK) {
        status = input_object(input, false, fields_namespace_outline, &object);
    }
    return status == STATUS_OK ? fields_namespace(input, object, FIELDS_PATCH, &operation->ns)
                               : status;
}

static enum status delete_operation(struct input *input, struct operation *operation)
{
    return begin_operation(input, OPERATION_NAMESPACE_DELETE, operation);
}

void namespace_put(struct request *request)
{
    write_request(request, put_operation, WRITE_ANSWER_ROW);
}

void namespace_patch(struct request *request)
{
    write_request(request, patch_operation, WRITE_ANSWER_ROW);
}

void namespace_delete(struct request *request)
{
    write_request(request, delete_operation, WRITE_ANSWER_ROW);
}

/* --- GET of one --- */

static void look_up_namespace(struct request *request, struct view *view)
{
    struct response response = {.status = 200};
    struct namespace_row row;

    if (!page_namespace(request, view, &row)) {
        return;
    }
    render_namespace(&response.body, &row);
    page_respond_row(request, view, row.revision, &response);
}

void namespace_get(struct request *request)
{
    page_get(request, look_up_namespace);
}

/* --- What it holds --- */

static void look_up_stats(struct request *request, struct view *view)
{
    struct response response = {.status = 200};
    struct namespace_counters counters;
    struct namespace_row row;
    enum status status;

    if (!page_namespace(request, view, &row)) {
        return;
    }
    status = view_counters(view, row.id, &counters);
    if (status != STATUS_OK) {
        page_fail(request, view, status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status);
        return;
    }
    render_revision(&response, view->state->revision);
    render_stats(&response.body, &counters);
    request_respond(request, &response);
}

void stats_get(struct request *request)
{
    page_get(request, look_up_stats);
}

/* --- list --- */

static bool add_row(void *data, const struct namespace_row *row)
{
    struct page *page = data;

    if (!page_begin_row(page)) {
        return false;
    }
    render_namespace(&page->response.body, row);
    return page_end_row(page);
}

static enum status walk(struct view *view, uint64_t namespace_id, struct page_query *query,
                        struct page *page)
{
    (void)namespace_id; /* They are in none. */
    return view_namespaces(view, query->order, &query->position, add_row, page);
}

static void run_list(struct request *request, struct view *view)
{
    static const struct plain_list list = {
        .run = run_list, .name = "namespaces", .order = ORDER_DESC, .walk = walk};

    page_run_plain(request, view, &list);
}

void namespaces_list(struct request *request)
{
    run_list(request, NULL);
}
