#include "api/render/page.h"

#include "api/input/consistency.h"
#include "api/input/cursor.h"
#include "api/input/params.h"
#include "api/render/render.h"
#include "api/thread/node_status.h"
#include "storage/nouns/session.h"

enum status page_query_read(struct input *input, enum list_order order, struct page_query *query)
{
    enum status status = param_limit(input, &query->limit);

    query->order = order;
    query->filters_hash = 0;
    query->imported_revision = 0;
    query->position = BUFFER_EMPTY;
    return status == STATUS_OK ? param_order(input, &query->order) : status;
}

enum status page_query_cursor(struct input *input, struct page_query *query)
{
    struct slice text;

    if (input_parameter(input, "cursor", &text) &&
        cursor_decode(text, query->filters_hash, &query->position, &query->imported_revision) !=
            STATUS_OK) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "cursor",
                            "this cursor is damaged, or belongs to a list with different filters");
    }
    return STATUS_OK;
}

static void close_query(struct page_query *query)
{
    buffer_close(&query->position);
}

enum status page_query_unfiltered(struct input *input, enum list_order order,
                                  struct cursor_filters *filters, struct page_query *query)
{
    static const char *const names[] = {"order",       "limit",        "cursor",
                                        "consistency", "min_revision", NULL};
    enum status status = input_allow(input, names);

    if (status == STATUS_OK) {
        status = page_query_read(input, order, query);
    }
    cursor_filters_add_number(filters, query->order);
    query->filters_hash = cursor_filters_hash(filters); /* Which frees them. */
    return status == STATUS_OK ? page_query_cursor(input, query) : status;
}

void page_begin(struct page *page, const struct page_query *query)
{
    memset(page, 0, sizeof(*page));
    page->limit = query->limit;
    buffer_append_string(&page->response.body, "{\"items\":[");
}

bool page_begin_row(struct page *page)
{
    if (page->n_rows == page->limit) {
        return false;
    }
    page->row_offset = page->response.body.size;
    if (page->n_rows > 0) {
        buffer_append_byte(&page->response.body, ',');
    }
    return true;
}

bool page_end_row(struct page *page)
{
    if (page->n_rows > 0 && page->response.body.size > LIMIT_PAGE_BYTES) {
        page->response.body.size = page->row_offset;
        return false;
    }
    page->n_rows++;
    return true;
}

bool page_end(struct page *page, const struct page_query *query, struct request *request,
              struct view *view, enum status status)
{
    struct buffer *text = &page->response.body;

    if (status != STATUS_OK) {
        response_close(&page->response);
        page_fail(request, view, status);
        return false;
    }
    buffer_append_string(text, "],\"next_cursor\":");
    if (query->position.size == 0) {
        buffer_append_string(text, "null");
        return true;
    }
    buffer_append_byte(text, '"');
    cursor_encode(buffer_slice(&query->position), query->filters_hash, query->imported_revision,
                  text);
    buffer_append_byte(text, '"');
    return true;
}

void page_respond(struct page *page, struct request *request, struct view *view)
{
    buffer_append_byte(&page->response.body, '}');
    page->response.status = 200;
    render_revision(&page->response, view->state->revision);
    request_respond(request, &page->response);
}

/* Answer a problem with the revision that was read. */
static void fail_with(struct request *request, struct view *view, enum problem problem,
                      const char *detail)
{
    struct response response = {0};

    problem_begin(&response, problem, "%s", detail);
    problem_end(&response);
    render_revision(&response, view->state->revision);
    request_respond(request, &response);
}

void page_respond_row(struct request *request, const struct view *view, uint64_t revision,
                      struct response *response)
{
    struct condition if_match;
    struct input input;

    input_init(&input, request);
    if (param_if_match(&input, &if_match) != STATUS_OK) {
        response_close(response);
        input_answer_refusal(&input);
        input_close(&input);
        return;
    }
    input_close(&input);
    if (if_match.kind == CONDITION_NONE || condition_matches(&if_match, revision)) {
        render_revision(response, view->state->revision);
        render_etag(response, revision);
    } else {
        response_close(response);
        *response = (struct response){0};
        render_revision(response, view->state->revision);
        problem_begin(response, PROBLEM_PRECONDITION_FAILED,
                      "the current revision does not match any ETag in If-Match");
        problem_number(response, "revision", revision);
        problem_end(response);
    }
    request_respond(request, response);
}

/* The session that the path names was deleted. */
static void fail_deleted(struct request *request, struct view *view)
{
    struct response response = {0};
    struct session_deletion deletion;
    struct namespace_row ns;

    render_revision(&response, view->state->revision);
    problem_begin(&response, PROBLEM_DELETED,
                  "the session's id can be reused a day after the deletion");
    if (view_namespace(view, request->ns, &ns) == STATUS_OK &&
        tombstone_find(view->txn, ns.id, request->captures[0], view->state->time_ms,
                       &deletion) == STATUS_OK) {
        render_deletion(&response, request, deletion.at_ms, deletion.by);
    }
    problem_end(&response);
    request_respond(request, &response);
}

void page_fail(struct request *request, struct view *view, enum status status)
{
    switch (status) {
    case STATUS_NOT_FOUND:
        fail_with(request, view, PROBLEM_NOT_FOUND, request_detail_not_found(request));
        break;
    case STATUS_CLOSED:
        fail_deleted(request, view);
        break;
    case STATUS_INVALID:
        fail_with(request, view, PROBLEM_INVALID_FIELD,
                  "this cursor is no longer valid; restart the list without it");
        break;
    default:
        fail_with(request, view, PROBLEM_INTERNAL,
                  "could not read a record of the state; see this node's log");
        break;
    }
}

/* Was the cursor made for the present contents of the namespace? If there are none, the list itself
 * says so. */
static enum status check_import(struct input *input, struct view *view, struct page_query *query)
{
    struct slice name = input->request->ns;
    struct namespace_row ns;

    if (view == NULL || name.size == 0 || view_namespace(view, name, &ns) != STATUS_OK ||
        ns.mode == NAMESPACE_IMPORTING) {
        return STATUS_OK;
    }
    if (query->position.size > 0 && query->imported_revision != ns.imported_revision) {
        return input_refuse(
            input, PROBLEM_INVALID_FIELD, "cursor",
            "the namespace was imported after this cursor was issued; restart the list without it");
    }
    query->imported_revision = ns.imported_revision;
    return STATUS_OK;
}

void page_run_list(struct request *request, struct view *view, const struct page_list *list)
{
    struct input input;

    input_init(&input, request);
    if (list->read(&input, list->list) != STATUS_OK ||
        check_import(&input, view, list->query) != STATUS_OK) {
        input_answer_refusal(&input);
    } else if (view == NULL && list->start != NULL) {
        list->start(request, list->list);
    } else if (view == NULL) {
        consistency_read(request, list->run);
    } else {
        list->answer(request, view, list->list);
    }
    close_query(list->query);
    input_close(&input);
}

/* --- Lists without filters --- */

struct plain_request {
    const struct plain_list *list;
    struct page_query query;
    struct page page;
};

static enum status read_plain(struct input *input, void *data)
{
    struct plain_request *plain = data;
    struct cursor_filters filters = {0};

    cursor_filters_add(&filters, slice_of_string(plain->list->name));
    if (plain->list->is_in_namespace) {
        cursor_filters_add(&filters, input->request->ns);
    }
    return page_query_unfiltered(input, plain->list->order, &filters, &plain->query);
}

static void answer_plain(struct request *request, struct view *view, void *data)
{
    struct plain_request *plain = data;
    struct namespace_row ns = {0};
    enum status status;

    if (plain->list->is_in_namespace && !page_namespace(request, view, &ns)) {
        return;
    }
    page_begin(&plain->page, &plain->query);
    plain->page.request = request;
    status = plain->list->walk(view, ns.id, &plain->query, &plain->page);
    if (page_end(&plain->page, &plain->query, request, view, status)) {
        page_respond(&plain->page, request, view);
    }
}

void page_run_plain(struct request *request, struct view *view, const struct plain_list *list)
{
    struct plain_request plain = {.list = list};
    const struct page_list page_list = {.run = list->run,
                                        .read = read_plain,
                                        .answer = answer_plain,
                                        .query = &plain.query,
                                        .list = &plain};

    page_run_list(request, view, &page_list);
}

/* --- One thing --- */

void page_get(struct request *request, reads_serve_cb serve)
{
    static const char *const names[] = {"consistency", "min_revision", NULL};

    if (request_allows_parameters(request, names)) {
        consistency_read(request, serve);
    }
}

uint64_t page_now_ms(struct request *request, const struct view *view)
{
    uint64_t now_ms = view->now_ms != 0 ? view->now_ms : api_node_status(request->thread)->time_ms;

    return now_ms > view->state->time_ms ? now_ms : view->state->time_ms;
}

bool page_any_namespace(struct request *request, struct view *view, struct namespace_row *row)
{
    enum status status = view_namespace(view, request->ns, row);

    if (status == STATUS_OK) {
        return true;
    }
    if (status == STATUS_NOT_FOUND) {
        fail_with(request, view, PROBLEM_NAMESPACE_NOT_FOUND,
                  "the namespace does not exist; create it with PUT /v1/namespaces/NAME");
    } else {
        page_fail(request, view, status);
    }
    return false;
}

bool page_namespace(struct request *request, struct view *view, struct namespace_row *row)
{
    if (!page_any_namespace(request, view, row)) {
        return false;
    }
    if (row->mode == NAMESPACE_IMPORTING) {
        fail_with(request, view, PROBLEM_IMPORTING, RENDER_DETAIL_IMPORTING);
        return false;
    }
    return true;
}
