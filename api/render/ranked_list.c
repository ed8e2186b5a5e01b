#include "api/render/ranked_list.h"

#include <stdlib.h>

#include "api/input/params.h"
#include "api/render/render.h"
#include "api/thread/context.h"
#include "base/core/memory.h"
#include "storage/machine/totals.h"

struct ranked_request {
    const struct ranked_list *list;
    enum ranking_kind kind;
    struct page_query query;
    struct page page;
};

static enum status read_ranked(struct input *input, void *data)
{
    struct ranked_request *ranked = data;
    const struct ranked_list *list = ranked->list;
    struct slice sort = slice_of(NULL, 0);
    uint64_t limit = RANKING_PLACES;
    bool is_given;
    enum status status = input_allow(input, list->parameters);

    if (status == STATUS_OK) {
        status = param_number(input, "limit", 1, LIMIT_PAGE_ROWS, &limit, &is_given);
    }
    if (status != STATUS_OK) {
        return status;
    }
    ranked->query.limit = (unsigned)limit;
    (void)input_parameter(input, "sort", &sort); /* A missing sort is rejected below. */
    for (size_t i = 0; i < sizeof list->sorts / sizeof list->sorts[0]; i++) {
        if (slice_equals_string(sort, list->sorts[i].word)) {
            ranked->kind = list->sorts[i].kind;
            return STATUS_OK;
        }
    }
    return input_refuse(input, PROBLEM_INVALID_FIELD, "sort", "sort must be %s or %s",
                        list->sorts[0].word, list->sorts[1].word);
}

static enum status add_rows(struct request *request, struct view *view,
                            struct ranked_request *ranked, const struct ranking *ranking)
{
    struct page *page = &ranked->page;
    enum status status = STATUS_OK;

    for (unsigned i = 0; i < ranking->n && status == STATUS_OK && page_begin_row(page); i++) {
        const struct ranked *place = &ranking->places[i];
        struct namespace_row ns;

        status = view_namespace(view, slice_of_string(place->ns), &ns);
        if (status == STATUS_OK) {
            status = ranked->list->render(request, view, &ns, place, &page->response.body);
        }
        if (!page_end_row(page)) {
            break;
        }
    }
    return status;
}

static void answer_ranked(struct request *request, struct view *view, void *data)
{
    struct ranked_request *ranked = data;
    struct totals *totals = node_totals(request->thread->node);
    struct ranking *ranking = memory_new(sizeof *ranking);
    uint64_t age_ms;
    enum status status;

    if (totals == NULL || !totals_get_ranking(totals, ranked->kind, ranking, &age_ms)) {
        free(ranking);
        request_fail(request, PROBLEM_NOT_READY,
                     "this node has just started and has not sorted this list yet; try again");
        return;
    }
    page_begin(&ranked->page, &ranked->query);
    status = ranking_refresh(ranking, view, page_now_ms(request, view));
    if (status == STATUS_OK) {
        status = add_rows(request, view, ranked, ranking);
    }
    if (page_end(&ranked->page, &ranked->query, request, view, status)) {
        render_member_number(&ranked->page.response.body, ",\"total\":", ranking->n_offered);
        render_member_number(&ranked->page.response.body, ",\"age_ms\":", age_ms);
        page_respond(&ranked->page, request, view);
    }
    free(ranking);
}

void ranked_list_run(struct request *request, struct view *view, const struct ranked_list *list)
{
    struct ranked_request ranked = {.list = list};
    const struct page_list page_list = {.run = list->run,
                                        .read = read_ranked,
                                        .answer = answer_ranked,
                                        .query = &ranked.query,
                                        .list = &ranked};

    page_run_list(request, view, &page_list);
}
