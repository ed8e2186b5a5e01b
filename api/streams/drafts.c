/* The handler of a POST that adds parts to one draft. */
#include <stdlib.h>

#include "api/access/scope.h"
#include "api/input/consistency.h"
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/streams/draft_write.h"
#include "api/streams/handlers.h"
#include "api/thread/context.h"
#include "base/core/memory.h"

struct post {
    struct draft_addition addition;
    struct request *request;
};

static enum status take_body(struct input *input, struct draft_write *wanted)
{
    static const char *const names[] = {"from", "parts", NULL};
    struct place place = {.input = input, .pointer = ""};
    enum status status = input_object(input, false, draft_write_outline, &place.object);

    if (status == STATUS_OK) {
        status = fields_allow(input, place.object, "", names);
    }
    return status == STATUS_OK ? draft_write_read(&place, wanted) : status;
}

static enum status read_wanted(struct input *input, struct draft_write *wanted)
{
    static const struct id_kind event = {"event", "an event id", LIMIT_ID_BYTES};
    static const char *const names[] = {NULL};
    enum status status = input_allow(input, names);

    *wanted = (struct draft_write){0};
    if (status == STATUS_OK) {
        status = param_session_id(input, &wanted->session_id);
    }
    if (status == STATUS_OK) {
        status = param_id(input, 1, &event, &wanted->id);
    }
    if (status == STATUS_OK) {
        status = param_conditions(input, &wanted->preconditions);
    }
    if (status == STATUS_OK) {
        status = param_session_epoch(input, &wanted->preconditions);
    }
    if (status == STATUS_OK) {
        status = param_task_epoch(input, &wanted->preconditions);
    }
    if (status == STATUS_OK) {
        status = scope_preconditions(input, &wanted->preconditions);
    }
    return status == STATUS_OK ? take_body(input, wanted) : status;
}

static void on_added(struct message *message)
{
    struct post *post = CONTAINER_OF(message, struct post, addition.base.message);
    struct response response = {.status = 200};

    if (draft_write_end(post->request, &post->addition)) {
        render_member_number(&response.body, "{\"parts\":", post->addition.n_parts);
        buffer_append_byte(&response.body, '}');
        request_respond(post->request, &response);
    }
    free(post);
}

static void add_parts(struct request *request, struct view *view, const struct draft_write *wanted)
{
    struct namespace_row ns;
    struct post *post;

    if (!page_namespace(request, view, &ns)) {
        return;
    }
    post = memory_new_zeroed(1, sizeof *post);
    post->request = request;
    post->addition.base.message.deliver = on_added;
    if (draft_write_begin(request, view, ns.id, wanted, &post->addition)) {
        node_wake(request->thread->node);
    } else {
        free(post);
    }
}

/* Called with a NULL @view when the request arrives, and again with a view by
 * consistency_read(). */
static void post_from(struct request *request, struct view *view)
{
    struct draft_write wanted;
    struct input input;

    input_init(&input, request);
    if (read_wanted(&input, &wanted) != STATUS_OK) {
        input_answer_refusal(&input);
    } else if (view == NULL) {
        consistency_read(request, post_from);
    } else {
        add_parts(request, view, &wanted);
    }
    input_close(&input);
}

void draft_post(struct request *request)
{
    post_from(request, NULL);
}
