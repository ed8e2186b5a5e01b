/* Listing the steps and waits of a task. */
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/render_tasks.h"
#include "api/workers/handlers.h"
#include "api/workers/task_fields.h"
#include "storage/tasks/steps/step.h"

struct steps_query {
    struct page_query query;
    struct slice task_id;
    struct step_filter filter;
    bool with_values;
    struct page page;
};

static enum status take_filter(struct input *input, struct step_filter *filter)
{
    struct slice kind;

    filter->kind = input_parameter(input, "kind", &kind) ? STEP_KIND_STEP : STEP_KINDS;
    while (filter->kind < STEP_KINDS && !slice_equals_string(kind, step_kinds[filter->kind])) {
        if (++filter->kind == STEP_KINDS) {
            return input_refuse(input, PROBLEM_INVALID_FIELD, "kind", "kind must be step or wait");
        }
    }
    return param_name(input, "name", &filter->name);
}

static enum status read_list(struct input *input, void *data)
{
    static const char *const names[] = {"kind",   "name",        "values",       "limit",
                                        "cursor", "consistency", "min_revision", NULL};
    struct cursor_filters filters = {0};
    struct steps_query *list = data;
    enum status status = input_allow(input, names);

    if (status == STATUS_OK) {
        status = task_fields_path_id(input, &list->task_id);
    }
    if (status == STATUS_OK) {
        status = page_query_read(input, ORDER_ASC, &list->query);
    }
    if (status == STATUS_OK) {
        status = param_flag(input, "values", &list->with_values);
    }
    if (status == STATUS_OK) {
        status = take_filter(input, &list->filter);
    }
    if (status != STATUS_OK) {
        return status;
    }
    cursor_filters_add(&filters, slice_of_string("steps"));
    cursor_filters_add(&filters, input->request->ns);
    cursor_filters_add(&filters, list->task_id);
    cursor_filters_add(&filters, list->filter.name);
    cursor_filters_add_number(&filters, list->filter.kind);
    list->query.filters_hash = cursor_filters_hash(&filters);
    return page_query_cursor(input, &list->query);
}

static bool add_row(void *data, const struct step_row *step)
{
    struct steps_query *list = data;

    if (!page_begin_row(&list->page)) {
        return false;
    }
    render_step(&list->page.response.body, step, list->with_values);
    return page_end_row(&list->page);
}

static void answer_list(struct request *request, struct view *view, void *data)
{
    struct steps_query *list = data;
    struct namespace_row ns;
    struct task_row task;
    enum status status;

    if (!page_namespace(request, view, &ns)) {
        return;
    }
    page_begin(&list->page, &list->query);
    status = view_task(view, ns.id, list->task_id, &task);
    if (status == STATUS_OK) {
        status = step_list(view, &task, &list->filter, &list->query.position, add_row, list);
    }
    if (page_end(&list->page, &list->query, request, view, status)) {
        page_respond(&list->page, request, view);
    }
}

static void run_list(struct request *request, struct view *view)
{
    struct steps_query list = {0};

    page_run_list(request, view,
                  &(struct page_list){run_list, read_list, NULL, answer_list, &list.query, &list});
}

void steps_list(struct request *request)
{
    run_list(request, NULL);
}
