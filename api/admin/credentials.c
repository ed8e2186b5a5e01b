/* Handlers for tokens and issuers, the two kinds of client credentials. Request and response bodies
 * contain only the hash of a token's secret, never the secret. */
#include "api/admin/handlers.h"
#include "api/admin/issuer_fields.h"
#include "api/admin/token_fields.h"
#include "api/dispatch/write.h"
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/render/render_issuers.h"
#include "api/render/render_tokens.h"
#include "base/text/grammar.h"

/* --- Writes --- */

/* The parsing steps that differ between token writes and issuer writes. */
struct noun {
    enum status (*take_name)(struct input *input, struct slice name, struct operation *operation);
    const struct outline *outline;
    enum status (*take_fields)(struct input *input, const json_t *object, enum fields_use use,
                               struct operation *operation);
};

static enum status take_token_name(struct input *input, struct slice name,
                                   struct operation *operation)
{
    if (!grammar_is_node_name(name)) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "name",
                            "a token name must be 1 to %u letters (A-Z, a-z), digits or - _ . and "
                            "begin with a letter or digit",
                            LIMIT_NAME_BYTES);
    }
    operation->token.name = name;
    return STATUS_OK;
}

static enum status take_issuer_name(struct input *input, struct slice name,
                                    struct operation *operation)
{
    if (!grammar_is_namespace(name)) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "name",
                            "an issuer name must be 1 to %u letters (a-z), digits or -, and not "
                            "begin or end with -",
                            LIMIT_NAMESPACE_BYTES);
    }
    operation->issuer.name = name;
    return STATUS_OK;
}

static enum status take_token_fields(struct input *input, const json_t *object, enum fields_use use,
                                     struct operation *operation)
{
    return token_fields(input, object, use, &operation->token);
}

static enum status take_issuer_fields(struct input *input, const json_t *object,
                                      enum fields_use use, struct operation *operation)
{
    return issuer_fields(input, object, use, &operation->issuer);
}

static const struct noun tokens = {take_token_name, token_outline, take_token_fields};
static const struct noun issuers = {take_issuer_name, issuer_outline, take_issuer_fields};

/* Parse a PUT, PATCH or DELETE request into @operation. */
static enum status make_operation(struct input *input, const struct noun *noun,
                                  struct operation *operation)
{
    static const char *const parameters[] = {NULL};
    enum method method = input->request->method;
    const json_t *object;
    enum status status = input_allow(input, parameters);

    if (status == STATUS_OK) {
        status = noun->take_name(input, input->request->captures[0], operation);
    }
    if (status == STATUS_OK) {
        status = param_conditions(input, &operation->preconditions);
    }
    if (status != STATUS_OK || method == METHOD_DELETE) {
        return status;
    }
    status = input_object(input, false, noun->outline, &object);
    if (status != STATUS_OK) {
        return status;
    }
    return noun->take_fields(input, object, method == METHOD_PUT ? FIELDS_PUT : FIELDS_PATCH,
                             operation);
}

static enum operation_kind choose_kind(enum method method, enum operation_kind put,
                                       enum operation_kind patch, enum operation_kind delete)
{
    if (method == METHOD_PUT) {
        return put;
    }
    return method == METHOD_PATCH ? patch : delete;
}

static enum status make_token_operation(struct input *input, struct operation *operation)
{
    operation->kind = choose_kind(input->request->method, OPERATION_TOKEN_PUT,
                                  OPERATION_TOKEN_PATCH, OPERATION_TOKEN_DELETE);
    return make_operation(input, &tokens, operation);
}

void token_write(struct request *request)
{
    write_request(request, make_token_operation, WRITE_ANSWER_ROW);
}

static enum status make_issuer_operation(struct input *input, struct operation *operation)
{
    operation->kind = choose_kind(input->request->method, OPERATION_ISSUER_PUT,
                                  OPERATION_ISSUER_PATCH, OPERATION_ISSUER_DELETE);
    return make_operation(input, &issuers, operation);
}

void issuer_write(struct request *request)
{
    write_request(request, make_issuer_operation, WRITE_ANSWER_ROW);
}

/* --- Reading one token or issuer --- */

static void look_up_token(struct request *request, struct view *view)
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
    render_token(&response.body, &row);
    page_respond_row(request, view, row.revision, &response);
}

void token_get(struct request *request)
{
    page_get(request, look_up_token);
}

static void look_up_issuer(struct request *request, struct view *view)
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
    render_issuer(&response.body, &row);
    page_respond_row(request, view, row.revision, &response);
}

void issuer_get(struct request *request)
{
    page_get(request, look_up_issuer);
}

/* --- Lists --- */

static bool add_token(void *data, const struct token_row *row)
{
    struct page *page = data;

    if (!page_begin_row(page)) {
        return false;
    }
    render_token(&page->response.body, row);
    return page_end_row(page);
}

static enum status walk_tokens(struct view *view, uint64_t namespace_id, struct page_query *query,
                               struct page *page)
{
    (void)namespace_id; /* Tokens do not belong to a namespace. */
    return view_tokens(view, query->order, &query->position, add_token, page);
}

static void list_tokens(struct request *request, struct view *view)
{
    static const struct plain_list list = {
        .run = list_tokens, .name = "tokens", .order = ORDER_ASC, .walk = walk_tokens};

    page_run_plain(request, view, &list);
}

void tokens_list(struct request *request)
{
    list_tokens(request, NULL);
}

static bool add_issuer(void *data, const struct issuer_row *row)
{
    struct page *page = data;

    if (!page_begin_row(page)) {
        return false;
    }
    render_issuer(&page->response.body, row);
    return page_end_row(page);
}

static enum status walk_issuers(struct view *view, uint64_t namespace_id, struct page_query *query,
                                struct page *page)
{
    (void)namespace_id; /* Issuers do not belong to a namespace. */
    return view_issuers(view, query->order, &query->position, add_issuer, page);
}

static void list_issuers(struct request *request, struct view *view)
{
    static const struct plain_list list = {
        .run = list_issuers, .name = "issuers", .order = ORDER_ASC, .walk = walk_issuers};

    page_run_plain(request, view, &list);
}

void issuers_list(struct request *request)
{
    list_issuers(request, NULL);
}
