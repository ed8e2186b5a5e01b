/* Handlers that erase a user's data, and report the progress of erasures. */
#include "api/data/handlers.h"
#include "api/dispatch/write.h"
#include "api/input/consistency.h"
#include "api/input/params.h"
#include "api/metrics/archives.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/thread/context.h"
#include "api/thread/node_status.h"
#include "api/thread/reads.h"
#include "base/text/decimal.h"
#include "base/text/grammar.h"
#include "storage/nouns/erasure.h"

static uint64_t archives_ms(struct api_thread *thread)
{
    return archives_forget_after_ms(thread->node, api_node_status(thread));
}

static enum status erase_operation(struct input *input, struct operation *operation)
{
    static const char *const no_parameters[] = {NULL};
    enum status status = input_allow(input, no_parameters);
    struct slice user_id = input->request->captures[0];

    operation->kind = OPERATION_USER_ERASE;
    operation->erasure.user_id = user_id;
    if (status == STATUS_OK && !grammar_is_label(user_id)) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "user",
                            "a user id must be 1 to %u bytes of UTF-8 without control characters",
                            LIMIT_ID_BYTES);
    }
    return status;
}

void user_delete(struct request *request)
{
    write_request(request, erase_operation, WRITE_ANSWER_LOCATED);
}

static void look_up(struct request *request, struct view *view)
{
    struct response response = {.status = 200};
    enum status status = STATUS_NOT_FOUND;
    struct namespace_row ns;
    struct erasure_row row;
    uint64_t id;

    if (!page_namespace(request, view, &ns)) {
        return;
    }
    if (decimal_parse_canonical(request->captures[0], &id)) {
        status = view_erasure(view, ns.id, id, &row);
    }
    if (status != STATUS_OK) {
        page_fail(request, view, status);
        return;
    }
    render_revision(&response, view->state->revision);
    render_erasure(&response.body, &row, archives_ms(request->thread));
    request_respond(request, &response);
}

void erasure_get(struct request *request)
{
    static const char *const names[] = {"consistency", "min_revision", NULL};

    if (request_allows_parameters(request, names)) {
        consistency_read(request, look_up);
    }
}

/* --- Listing erasures --- */

static bool add_row(void *data, const struct erasure_row *row)
{
    struct page *page = data;

    if (!page_begin_row(page)) {
        return false;
    }
    render_erasure(&page->response.body, row, archives_ms(page->request->thread));
    return page_end_row(page);
}

static enum status walk(struct view *view, uint64_t namespace_id, struct page_query *query,
                        struct page *page)
{
    return view_erasures(view, namespace_id, query->order, &query->position, add_row, page);
}

static void run_list(struct request *request, struct view *view)
{
    static const struct plain_list list = {.run = run_list,
                                           .name = "erasures",
                                           .order = ORDER_ASC,
                                           .is_in_namespace = true,
                                           .walk = walk};

    page_run_plain(request, view, &list);
}

void erasures_list(struct request *request)
{
    run_list(request, NULL);
}
