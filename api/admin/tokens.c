/* Tokens: like namespaces, but only hashes of secrets come in and go out. */
#include "api/admin/handlers.h"
#include "api/admin/token_fields.h"
#include "api/dispatch/write.h"
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/render/render_tokens.h"
#include "base/text/grammar.h"

/* --- Writes --- */

static enum status begin_operation(struct input *input, enum operation_kind kind,
                                   struct operation *operation)
{
    static const char *const names[] = {NULL};
    enum status status = input_allow(input, names);

    operation->kind = kind;
    operation->token.name = input->request->captures[0];
    if (status == STATUS_OK && !grammar_is_node_name(operation->token.name)) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "name",
                            "the name of a token must be 1 to %u letters (A-Z, a-z), digits or "
                            "- _ . and begin with a letter or digit",
                            LIMIT_NAME_BYTES);
    }
    return status == STATUS_OK ? param_conditions(input, &operation->preconditions) : status;
}

static enum status change_operation(struct input *input, enum operation_kind kind,
                                    enum fields_use use, struct operation *operation)
{
    enum status status = begin_operation(input, kind, operation);
    const json_t *object;

    if (status == STATUS_OK) {
        status = input_object(input, false, token_outline, &object);
    }
    return status == STATUS_OK ? token_fields(input, object, use, &operation->token) : status;
}

static enum status put_operation(struct input *input, struct operation *operation)
{
    return change_operation(input, OPERATION_TOKEN_PUT, FIELDS_PUT, operation);
}

static enum status patch_operation(struct input *input, struct operation *operation)
{
    return change_operation(input, OPERATION_TOKEN_PATCH, FIELDS_PATCH, operation);
}

static enum status delete_operation(struct input *input, struct operation *operation)
{
    return begin_operation(input, OPERATION_TOKEN_DELETE, operation);
}

void token_put(struct request *request)
{
    write_request(request, put_operation, WRITE_ANSWER_ROW);
}

void token_patch(struct request *request)
{
    write_request(request, patch_operation, WRITE_ANSWER_ROW);
}

void token_delete(struct request *request)
{
    write_request(request, delete_operation, WRITE_ANSWER_ROW);
}

/* --- GET of one --- */

static void look_up(struct request *request, struct view *view)
{
    struct response response = {.status = 200};
    struct slice name = request->captures[0];
    struct token_row row;
    enum status status =
        grammar_is_node_name(name) ? view_token(view, name, &row) : STATUS_NOT_FOUND;

    if (status != STATUS_OK) {
        page_fail(request, view, status);
        return;
    }
    render_revision(&response, view->state->revision);
    render_etag(&response, row.revision);
    render_token(&response.body, &row);
    request_respond(request, &response);
}

void token_get(struct request *request)
{
    page_get(request, look_up);
}

/* --- The list --- */

static bool add_row(void *data, const struct token_row *row)
{
    struct page *page = data;

    if (!page_begin_row(page)) {
        return false;
    }
    render_token(&page->response.body, row);
    return page_end_row(page);
}

static enum status walk(struct view *view, uint64_t namespace_id, struct page_query *query,
                        struct page *page)
{
    (void)namespace_id; /* They are in none. */
    return view_tokens(view, query->order, &query->position, add_row, page);
}

static void run_list(struct request *request, struct view *view)
{
    static const struct plain_list list = {
        .run = run_list, .name = "tokens", .order = ORDER_ASC, .walk = walk};

    page_run_plain(request, view, &list);
}

void tokens_list(struct request *request)
{
    run_list(request, NULL);
}
