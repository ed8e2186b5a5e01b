/* The handlers of schedules, which create tasks at certain times. */
#include "api/dispatch/write.h"
#include "api/input/consistency.h"
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/render/render_tasks.h"
#include "api/thread/node_status.h"
#include "api/thread/reads.h"
#include "api/workers/handlers.h"
#include "api/workers/schedule_fields.h"
#include "base/text/grammar.h"
#include "storage/schema/feature.h"
#include "storage/tasks/schedule.h"

static enum status take_id(struct input *input, struct slice *id)
{
    static const struct id_kind schedule = {"schedule", "a schedule id", LIMIT_SCHEDULE_ID_BYTES};

    return param_id(input, 0, &schedule, id);
}

/* --- Writes --- */

static enum status begin(struct input *input, enum operation_kind kind, struct operation *operation)
{
    static const char *const no_parameters[] = {NULL};
    enum status status = input_allow(input, no_parameters);

    operation->kind = kind;
    if (status == STATUS_OK) {
        status = take_id(input, &operation->schedule.id);
    }
    return status == STATUS_OK ? param_conditions(input, &operation->preconditions) : status;
}

static enum status take_body(struct input *input, struct operation *operation)
{
    const json_t *object;
    enum status status = input_object(input, false, schedule_fields_outline, &object);

    return status == STATUS_OK ? schedule_fields(input, object, operation) : status;
}

static enum status put_operation(struct input *input, struct operation *operation)
{
    enum status status = begin(input, OPERATION_SCHEDULE_PUT, operation);

    if (status == STATUS_OK) {
        status = take_body(input, operation);
    }
    if (status == STATUS_OK &&
        (operation->schedule.cron.size == 0 || operation->schedule.task.size == 0)) {
        return input_refuse_body(input, PROBLEM_INVALID_FIELD,
                                 operation->schedule.cron.size == 0 ? "/cron" : "/task",
                                 "a schedule requires both cron and task");
    }
    return status;
}

static enum status patch_operation(struct input *input, struct operation *operation)
{
    enum status status = begin(input, OPERATION_SCHEDULE_PATCH, operation);

    return status == STATUS_OK ? take_body(input, operation) : status;
}

static enum status delete_operation(struct input *input, struct operation *operation)
{
    return begin(input, OPERATION_SCHEDULE_DELETE, operation);
}

void schedule_put(struct request *request)
{
    write_request(request, put_operation, WRITE_ANSWER_ROW);
}

void schedule_patch(struct request *request)
{
    write_request(request, patch_operation, WRITE_ANSWER_ROW);
}

void schedule_delete(struct request *request)
{
    write_request(request, delete_operation, WRITE_ANSWER_ROW);
}

/* --- Reads --- */

static void render_resolved(struct buffer *text, struct schedule_row row, struct api_thread *thread)
{
    struct buffer task = BUFFER_EMPTY;

    schedule_resolve_lane(&row, FEATURE_LEVEL_BASE, &task);
    render_schedule(text, &row, api_schedule_time_ms(thread));
    buffer_close(&task);
}

static void look_up(struct request *request, struct view *view)
{
    struct response response = {.status = 200};
    struct namespace_row ns;
    struct schedule_row row;
    enum status status;

    if (!page_namespace(request, view, &ns)) {
        return;
    }
    status = view_schedule(view, ns.id, request->captures[0], &row);
    if (status != STATUS_OK) {
        page_fail(request, view, status);
        return;
    }
    render_resolved(&response.body, row, request->thread);
    page_respond_row(request, view, row.revision, &response);
}

void schedule_get(struct request *request)
{
    static const char *const names[] = {"consistency", "min_revision", NULL};
    struct input input;
    struct slice id;

    input_init(&input, request);
    if (input_allow(&input, names) == STATUS_OK && take_id(&input, &id) == STATUS_OK) {
        consistency_read(request, look_up);
    } else {
        input_answer_refusal(&input);
    }
    input_close(&input);
}

static bool add_row(void *data, const struct schedule_row *row)
{
    struct page *page = data;

    if (!page_begin_row(page)) {
        return false;
    }
    render_resolved(&page->response.body, *row, page->request->thread);
    return page_end_row(page);
}

static enum status walk(struct view *view, uint64_t namespace_id, struct page_query *query,
                        struct page *page)
{
    return view_schedules(view, namespace_id, query->order, &query->position, add_row, page);
}

static void run_list(struct request *request, struct view *view)
{
    static const struct plain_list list = {.run = run_list,
                                           .name = "schedules",
                                           .order = ORDER_ASC,
                                           .is_in_namespace = true,
                                           .walk = walk};

    page_run_plain(request, view, &list);
}

void schedules_list(struct request *request)
{
    run_list(request, NULL);
}
