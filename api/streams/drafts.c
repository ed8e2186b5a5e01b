/* POST of parts for a draft (raft/protocols/drafts.h):
 *
 * 1. A linearizable read tells whether the client could append the event.
 * 2. The leader adds the parts, and tells all members.
 * 3. on_added() answers. */
#include <inttypes.h>
#include <stdlib.h>

#include "api/access/scope.h"
#include "api/dispatch/write.h"
#include "api/input/consistency.h"
#include "api/input/fields.h"
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/streams/handlers.h"
#include "api/thread/context.h"
#include "api/thread/node_status.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "storage/json/jsontext.h"
#include "storage/nouns/draft.h"
#include "storage/schema/feature.h"

/* What the request asks for; borrowed from the input. */
struct wanted {
    struct slice session_id;
    struct slice id;
    uint32_t from;
    struct slice parts; /* A JSON array. */
    struct preconditions preconditions;
};

struct post {
    struct draft_addition addition;
    struct request *request;
};

/* --- Reading --- */

static enum status take_body(struct input *input, struct wanted *wanted)
{
    static const struct outline outline[] = {OUTLINE_TEXT("parts"), {0}};
    static const char *const names[] = {"from", "parts", NULL};
    const json_t *object;
    const json_t *from;
    const json_t *parts;
    enum status status = input_object(input, false, outline, &object);

    if (status == STATUS_OK) {
        status = fields_allow(input, object, "", names);
    }
    if (status != STATUS_OK) {
        return status;
    }
    from = json_object_get(object, "from");
    if (!json_is_integer(from) || json_integer_value(from) < 0 ||
        json_integer_value(from) > UINT32_MAX) {
        return input_refuse_body(
            input, PROBLEM_INVALID_FIELD, "/from",
            "from must be the number of parts in the draft, or 0 to start over");
    }
    parts = json_object_get(object, "parts");
    wanted->from = (uint32_t)json_integer_value(from);
    wanted->parts = slice_of(json_string_value(parts), json_string_length(parts));
    if (wanted->parts.size == 0 || wanted->parts.data[0] != '[' ||
        (wanted->parts.size == 2 && wanted->from > 0)) {
        return input_refuse_body(input, PROBLEM_INVALID_FIELD, "/parts",
                                 "parts must be an array of one or more JSON values; it may be "
                                 "empty only if from is 0, which ends the draft");
    }
    return STATUS_OK;
}

static enum status read_wanted(struct input *input, struct wanted *wanted)
{
    static const struct id_kind event = {"event", "an event id", LIMIT_ID_BYTES};
    static const char *const names[] = {NULL};
    enum status status = input_allow(input, names);

    *wanted = (struct wanted){0};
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

/* --- Adding --- */

static void on_added(struct message *message)
{
    struct draft_addition *addition = CONTAINER_OF(message, struct draft_addition, base.message);
    struct post *post = CONTAINER_OF(addition, struct post, addition);
    struct request *request = post->request;
    struct response response = {0};

    request->thread->outstanding--;
    switch (addition->base.status) {
    case STATUS_OK:
        response.status = 200;
        render_member_number(&response.body, "{\"parts\":", addition->n_parts);
        buffer_append_byte(&response.body, '}');
        request_respond(request, &response);
        break;
    case STATUS_MISMATCH:
        problem_begin(&response, PROBLEM_DRAFT_CONFLICT,
                      "the draft has %" PRIu32 " parts; continue from there", addition->n_parts);
        problem_number(&response, "parts", addition->n_parts);
        problem_end(&response);
        request_respond(request, &response);
        break;
    case STATUS_TOO_LARGE:
        request_fail(
            request, PROBLEM_TOO_LARGE,
            "a draft is limited to %u KiB; append the event, and continue with a new draft",
            LIMIT_DRAFT_BYTES >> 10);
        break;
    default:
        write_answer_failure(request, addition->base.status);
        break;
    }
    buffer_close(&addition->bytes);
    free(post);
}

/* Each part of @array becomes a line. The parser of the body has checked @array. */
static void append_lines(struct buffer *lines, struct slice array)
{
    struct buffer scratch = BUFFER_EMPTY;
    struct jsontext_inside inside;
    struct jsontext reader;
    struct slice name;

    jsontext_begin(&reader, array);
    inside = jsontext_enter(&reader);
    while (jsontext_next(&reader, &inside, &name)) {
        buffer_append_slice(lines, jsontext_take(&reader, &scratch));
        buffer_append_byte(lines, '\n');
    }
    buffer_close(&scratch);
    CHECK(jsontext_finish(&reader, NULL) == STATUS_OK);
}

static void add_parts(struct request *request, const struct wanted *wanted, uint64_t namespace_id,
                      uint64_t object_id, uint64_t revision)
{
    struct post *post = memory_new_zeroed(1, sizeof *post);
    struct draft_addition *addition = &post->addition;
    struct buffer *bytes = &addition->bytes;
    struct slice task_id = api_feature_level(request->thread) >= FEATURE_LEVEL_DRAFT_WRITERS
                               ? wanted->preconditions.task_id
                               : slice_of(NULL, 0);
    size_t ids_size = wanted->session_id.size + wanted->id.size;
    enum status status;

    buffer_append_slice(bytes, wanted->session_id);
    buffer_append_slice(bytes, wanted->id);
    buffer_append_slice(bytes, task_id);
    append_lines(bytes, wanted->parts);
    addition->key = (struct draft_key){
        .namespace_id = namespace_id,
        .object_id = object_id,
        .session_id = slice_of(bytes->data, wanted->session_id.size),
        .id = slice_of(bytes->data + wanted->session_id.size, wanted->id.size),
    };
    addition->writer = (struct draft_writer){
        .task_id = slice_of(bytes->data + ids_size, task_id.size),
        .epoch = wanted->preconditions.task_epoch,
        .revision = revision,
    };
    addition->parts = slice_from(buffer_slice(bytes), ids_size + task_id.size);
    addition->from = wanted->from;
    addition->base.message.deliver = on_added;
    addition->base.home = &request->thread->mailbox;
    post->request = request;
    status = node_add_to_draft(request->thread->node, addition);
    if (status == STATUS_OK) {
        request->thread->outstanding++;
        return;
    }
    buffer_close(bytes);
    free(post);
    write_answer_failure(request, status);
}

static void judge(struct request *request, struct view *view, const struct wanted *wanted)
{
    struct operation_result result = {0};
    struct response response = {0};
    struct session_row session;
    struct namespace_row ns;
    enum status status;

    if (!page_namespace(request, view, &ns)) {
        return;
    }
    status = scope_view_session(request, RIGHT_WRITE, view, ns.id, wanted->session_id, &session);
    if (status == STATUS_OK) {
        status = draft_check(view, ns.id, &session, wanted->id, &wanted->preconditions, &result);
    }
    if (status != STATUS_OK) {
        page_fail(request, view, status);
    } else if (result.outcome != OUTCOME_OK) {
        write_render_refusal(request, &result, &response);
        request_respond(request, &response);
    } else {
        add_parts(request, wanted, ns.id, session.object_id, view->state->revision);
    }
}

/* When the request comes, with @view NULL, and when it may look. */
static void post_from(struct request *request, struct view *view)
{
    struct wanted wanted;
    struct input input;

    input_init(&input, request);
    if (read_wanted(&input, &wanted) != STATUS_OK) {
        input_answer_refusal(&input);
    } else if (view == NULL) {
        consistency_read(request, post_from);
    } else {
        judge(request, view, &wanted);
    }
    input_close(&input);
}

void draft_post(struct request *request)
{
    post_from(request, NULL);
}
