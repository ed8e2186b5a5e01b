/* Issuers: who may vouch for users, and with which keys. */
#include "api/admin/handlers.h"
#include "api/admin/issuer_fields.h"
#include "api/dispatch/write.h"
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/render/render_issuers.h"
#include "base/text/grammar.h"

/* --- Writes --- */

static enum status begin_operation(struct input *input, enum operation_kind kind,
                                   struct operation *operation)
{
    static const char *const names[] = {NULL};
    enum status status = input_allow(input, names);

    operation->kind = kind;
    operation->issuer.name = input->request->captures[0];
    if (status == STATUS_OK && !grammar_is_namespace(operation->issuer.name)) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "name",
                            "the name of an issuer must be 1 to %u letters (a-z), digits or -, "
                            "which is not at an end",
                            LIMIT_NAMESPACE_BYTES);
    }
    return status == STATUS_OK ? param_conditions(input, &operation->preconditions) : status;
}

static enum status change_operation(struct input *input, enum operation_kind kind,
                                    enum fields_use use, struct operation *operation)
{
    enum status status = begin_operation(input, kind, operation);
    const json_t *object;

    if (status == STATUS_OK) {
        status = input_object(input, false, issuer_outline, &object);
    }
    return status == STATUS_OK ? issuer_fields(input, object, use, &operation->issuer) : status;
}

static enum status put_operation(struct input *input, struct operation *operation)
{
    return change_operation(input, OPERATION_ISSUER_PUT, FIELDS_PUT, operation);
}

static enum status patch_operation(struct input *input, struct operation *operation)
{
    return change_operation(input, OPERATION_ISSUER_PATCH, FIELDS_PATCH, operation);
}

static enum status delete_operation(struct input *input, struct operation *operation)
{
    return begin_operation(input, OPERATION_ISSUER_DELETE, operation);
}

void issuer_put(struct request *request)
{
    write_request(request, put_operation, WRITE_ANSWER_ROW);
}

void issuer_patch(struct request *request)
{
    write_request(request, patch_operation, WRITE_ANSWER_ROW);
}

void issuer_delete(struct request *request)
{
    write_request(request, delete_operation, WRITE_ANSWER_ROW);
}

/* --- GET of one --- */

static void look_up(struct request *request, struct view *view)
{
    struct response response = {.status = 200};
    struct slice name = request->captures[0];
    struct issuer_row row;
    enum status status =
        grammar_is_namespace(name) ? view_issuer(view, name, &row) : STATUS_NOT_FOUND;

    if (status != STATUS_OK) {
        page_fail(request, view, status);
        return;
    }
    render_revision(&response, view->state->revision);
    render_etag(&response, row.revision);
    render_issuer(&response.body, &row);
    request_respond(request, &response);
}

void issuer_get(struct request *request)
{
    page_get(request, look_up);
}

/* --- The list --- */

static bool add_row(void *data, const struct issuer_row *row)
{
    struct page *page = data;

    if (!page_begin_row(page)) {
        return false;
    }
    render_issuer(&page->response.body, row);
    return page_end_row(page);
}

static enum status walk(struct view *view, uint64_t namespace_id, struct page_query *query,
                        struct page *page)
{
    (void)namespace_id; /* They are in none. */
    return view_issuers(view, query->order, &query->position, add_row, page);
}

static void run_list(struct request *request, struct view *view)
{
    static const struct plain_list list = {
        .run = run_list, .name = "issuers", .order = ORDER_ASC, .walk = walk};

    page_run_plain(request, view, &list);
}

void issuers_list(struct request *request)
{
    run_list(request, NULL);
}
