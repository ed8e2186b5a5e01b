/* A POST that adds parts to many drafts. The drafts share one linearizable read, and one wake-up of
 * the consensus thread. Each draft goes through draft_write.h as if it were sent alone, using a
 * copy of the request. An error response to that copy becomes the draft's result in the batch. */
#include <stdio.h>
#include <stdlib.h>

#include "api/access/scope.h"
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/streams/draft_write.h"
#include "api/streams/handlers.h"
#include "api/thread/context.h"
#include "api/thread/reads.h"
#include "base/core/memory.h"

struct batched_draft {
    struct draft_addition addition;
    struct batch *batch;
    struct buffer problem; /* The error response's body; empty unless the draft was refused. */
};

struct batch {
    struct request *request;
    /* A shallow copy of @request, reused for each draft. single.owner is the current draft. */
    struct request single;
    size_t n_pending;
    size_t n_drafts;
    struct batched_draft drafts[];
};

/* --- Parsing the request --- */

/* Refuse unsupported preconditions: ignoring one could allow a write that should have failed. */
static enum status read_headers(struct input *input, struct preconditions *defaults)
{
    static const char *const refused[] = {"If-Match", "If-None-Match", "Session-Epoch"};
    struct slice value;

    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        if (input_header(input, refused[i], &value)) {
            return input_refuse(
                input, PROBLEM_INVALID_FIELD, refused[i],
                "a batch does not accept this header; each draft can have a session_epoch");
        }
    }
    return param_task_epoch(input, defaults);
}

static enum status read_list(struct input *input, const json_t **list)
{
    static const struct outline outline[] = {
        OUTLINE_ARRAY("drafts", LIMIT_BATCH_DRAFTS, draft_write_outline), {0}};
    static const char *const names[] = {"drafts", NULL};
    const json_t *object;
    enum status status = input_object(input, false, outline, &object);

    if (status == STATUS_OK) {
        status = fields_allow(input, object, "", names);
    }
    if (status != STATUS_OK) {
        return status;
    }
    *list = json_object_get(object, "drafts");
    if (json_array_size(*list) == 0 || json_array_size(*list) > LIMIT_BATCH_DRAFTS) {
        return input_refuse_body(input, PROBLEM_INVALID_FIELD, "/drafts",
                                 "drafts must be an array of 1 to %u drafts", LIMIT_BATCH_DRAFTS);
    }
    return STATUS_OK;
}

static enum status read_required_id(const struct place *place, const char *name, struct slice *id)
{
    enum status status = place_id(place, name, id);

    return status == STATUS_OK && id->size == 0
               ? place_refuse(place, name, "a draft requires session_id and id")
               : status;
}

static enum status read_epochs(const struct place *place, struct preconditions *preconditions)
{
    bool has_task = place_get(place, "task_id") != NULL;
    enum status status;

    if (has_task != (place_get(place, "task_epoch") != NULL)) {
        return place_refuse(place, has_task ? "task_epoch" : "task_id",
                            "task_id and task_epoch must be sent together");
    }
    preconditions->has_epoch = place_get(place, "session_epoch") != NULL;
    status = place_number(place, "session_epoch", 0, INT64_MAX, &preconditions->epoch);
    if (status == STATUS_OK) {
        status = place_id(place, "task_id", &preconditions->task_id);
    }
    if (status == STATUS_OK) {
        status = place_number(place, "task_epoch", 0, INT64_MAX, &preconditions->task_epoch);
    }
    return status == STATUS_OK ? scope_preconditions(place->input, preconditions) : status;
}

static enum status read_draft(const struct place *place, struct draft_write *write)
{
    static const char *const names[] = {"session_id", "id",         "from",          "parts",
                                        "task_id",    "task_epoch", "session_epoch", NULL};
    enum status status;

    if (!json_is_object(place->object)) {
        return input_refuse_body(place->input, PROBLEM_INVALID_FIELD, place->pointer,
                                 "a draft must be an object {session_id, id, from, parts}");
    }
    status = fields_allow(place->input, place->object, place->pointer, names);
    if (status == STATUS_OK) {
        status = read_required_id(place, "session_id", &write->session_id);
    }
    if (status == STATUS_OK) {
        status = read_required_id(place, "id", &write->id);
    }
    if (status == STATUS_OK) {
        status = read_epochs(place, &write->preconditions);
    }
    return status == STATUS_OK ? draft_write_read(place, write) : status;
}

/* --- Responding --- */

static void keep_problem(struct request *single, struct response *response)
{
    struct batched_draft *draft = single->owner;

    draft->problem = buffer_take(&response->body);
    response_close(response);
}

/* If no draft is pending, respond and free @batch. */
static void respond_if_done(struct batch *batch)
{
    struct response response = {.status = 200};

    if (batch->n_pending > 0) {
        return;
    }
    for (size_t i = 0; i < batch->n_drafts; i++) {
        struct batched_draft *draft = &batch->drafts[i];

        buffer_append_string(&response.body, i == 0 ? "{\"results\":[" : ",");
        if (draft->problem.size > 0) {
            buffer_append_slice(&response.body, buffer_slice(&draft->problem));
            buffer_close(&draft->problem);
        } else {
            render_member_number(&response.body,
                                 "{\"status\":200,\"parts\":", draft->addition.n_parts);
            buffer_append_byte(&response.body, '}');
        }
    }
    buffer_append_string(&response.body, "]}");
    request_respond(batch->request, &response);
    free(batch);
}

static void on_added(struct message *message)
{
    struct batched_draft *draft =
        CONTAINER_OF(message, struct batched_draft, addition.base.message);
    struct batch *batch = draft->batch;

    batch->single.owner = draft;
    (void)draft_write_end(&batch->single, &draft->addition); /* keep_problem() records any error. */
    batch->n_pending--;
    respond_if_done(batch);
}

/* --- Adding the parts to the drafts --- */

static void add_one(struct batch *batch, struct view *view, uint64_t namespace_id,
                    const json_t *object, const struct preconditions *defaults)
{
    struct batched_draft *draft = &batch->drafts[batch->n_drafts];
    struct draft_write write = {.preconditions = *defaults};
    struct input input;
    char pointer[32];

    (void)snprintf(pointer, sizeof pointer, "/drafts/%zu", batch->n_drafts++);
    draft->batch = batch;
    draft->addition.base.message.deliver = on_added;
    batch->single.owner = draft;
    input_init(&input, &batch->single);
    if (read_draft(&(struct place){&input, object, pointer}, &write) != STATUS_OK) {
        input_answer_refusal(&input);
    } else {
        batch->single.captures[0] = write.session_id;
        batch->n_pending +=
            draft_write_begin(&batch->single, view, namespace_id, &write, &draft->addition);
    }
    input_close(&input);
}

static void add_all(struct request *request, struct view *view, uint64_t namespace_id,
                    const json_t *list, const struct preconditions *defaults)
{
    size_t n = json_array_size(list);
    struct batch *batch = memory_new_zeroed(1, sizeof *batch + n * sizeof *batch->drafts);

    batch->request = request;
    batch->single = *request;
    /* Use a session's route, so that a 404 for a draft says that its session does not exist. */
    batch->single.route = "/sessions/{s}/drafts";
    batch->single.n_captures = 1;
    batch->single.respond = keep_problem;
    /* Check expiry against the last log entry's time only. With the current time, a session that
     * is just expiring would make the whole batch wait for the next entry. */
    view->now_ms = 0;
    for (size_t i = 0; i < n; i++) {
        add_one(batch, view, namespace_id, json_array_get(list, i), defaults);
    }
    node_wake(request->thread->node);
    respond_if_done(batch);
}

static void serve(struct request *request, struct view *view)
{
    struct preconditions defaults = {0};
    const json_t *list = NULL;
    struct namespace_row ns;
    struct input input;

    input_init(&input, request);
    if (read_headers(&input, &defaults) != STATUS_OK || read_list(&input, &list) != STATUS_OK) {
        input_answer_refusal(&input);
    } else if (page_namespace(request, view, &ns)) {
        add_all(request, view, ns.id, list, &defaults);
    }
    input_close(&input);
}

/* Parsing the body is expensive, so it is done only once: in serve(), after the read is
 * confirmed. */
void draft_batch_post(struct request *request)
{
    static const char *const no_parameters[] = {NULL};

    if (request_allows_parameters(request, no_parameters)) {
        reads_linearizable(request, serve);
    }
}
