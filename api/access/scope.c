#include "api/access/scope.h"

#include "storage/nouns/session.h"
#include "storage/schema/rights.h"

static bool is_whole(const struct request *request)
{
    return request->part_rights.size == 0;
}

bool scope_is_user(const struct request *request)
{
    return memchr(request->caller, '/', request->caller_size) != NULL;
}

struct slice scope_user(const struct request *request)
{
    struct slice caller = slice_of(request->caller, request->caller_size);
    const uint8_t *slash = caller.size == 0 ? NULL : memchr(caller.data, '/', caller.size);

    return slash == NULL ? slice_of(NULL, 0)
                         : slice_from(caller, (size_t)(slash - caller.data) + 1);
}

static bool has_items(const struct request *request, enum right needed, struct slice prefix)
{
    return is_whole(request) || rights_include_items(buffer_slice(&request->part_rights), needed,
                                                     request->ns, scope_user(request), prefix);
}

/* True if the caller is a user with the right @needed for their own sessions. */
static bool has_own(const struct request *request, enum right needed)
{
    return scope_user(request).size > 0 &&
           rights_include_own(buffer_slice(&request->part_rights), needed, request->ns);
}

static bool is_own(const struct request *request, struct slice user_id)
{
    return has_own(request, RIGHT_READ) && slice_equals(user_id, scope_user(request));
}

/* Reject with 403. The message begins with any problem of the token, which may be the cause. */
static enum status refuse(struct input *input, const char *detail)
{
    const struct buffer *fault = &input->request->token_fault;

    return fault->size == 0 ? input_refuse(input, PROBLEM_FORBIDDEN, NULL, "%s", detail)
                            : input_refuse(input, PROBLEM_FORBIDDEN, NULL, "%.*s; %s",
                                           (int)fault->size, (const char *)fault->data, detail);
}

/* --- Reading --- */

enum status scope_items(struct input *input, struct slice prefix)
{
    return has_items(input->request, RIGHT_READ, prefix)
               ? STATUS_OK
               : refuse(input, "your rights cover only items with a different key prefix; lists "
                               "require the prefix parameter");
}

enum status scope_sessions(struct input *input, struct slice user_id)
{
    return is_whole(input->request) || is_own(input->request, user_id)
               ? STATUS_OK
               : refuse(input, "your rights cover only your own sessions: to list them, set the "
                               "user_id parameter to your id");
}

enum status scope_tasks(struct input *input)
{
    return is_whole(input->request)
               ? STATUS_OK
               : refuse(input, "listing tasks requires permission to read the entire namespace");
}

enum status scope_changes(struct input *input, struct slice *prefix, struct slice user_id)
{
    static const char items[] = "items/";
    static const char sessions[] = "sessions/";

    if (is_whole(input->request) ||
        (slice_starts_with(*prefix, slice_of_string(items)) &&
         has_items(input->request, RIGHT_READ, slice_from(*prefix, sizeof items - 1)))) {
        return STATUS_OK;
    }
    if (is_own(input->request, user_id)) {
        *prefix = prefix->size == 0 ? slice_of_string(sessions) : *prefix;
        if (slice_starts_with(*prefix, slice_of_string(sessions))) {
            return STATUS_OK;
        }
    }
    return refuse(input, "your rights cover only part of the namespace: set the prefix parameter "
                         "to that part, like items/cart/, or user_id to your id");
}

enum status scope_view_session(const struct request *request, enum right needed, struct view *view,
                               uint64_t namespace_id, struct slice id, struct session_row *row)
{
    enum status status = view_session(view, namespace_id, id, row);

    if (is_whole(request) || (status != STATUS_OK && status != STATUS_CLOSED)) {
        return status;
    }
    if (!has_own(request, needed)) {
        return STATUS_NOT_FOUND;
    }
    if (status == STATUS_OK) {
        return is_own(request, row->user_id) ? STATUS_OK : STATUS_NOT_FOUND;
    }
    status =
        tombstone_find_own(view->txn, namespace_id, id, scope_user(request), view->state->time_ms);
    return status == STATUS_OK ? STATUS_CLOSED : status;
}

void scope_remember_user(const struct request *request, struct buffer *user_id)
{
    if (!is_whole(request)) {
        buffer_append_slice(user_id, scope_user(request));
    }
}

bool scope_may_see_task(struct slice user_id, const struct session_row *session,
                        const struct task_row *task)
{
    if (user_id.size == 0) {
        return true;
    }
    return task->user_id.size > 0 ? slice_equals(task->user_id, user_id)
                                  : task->created_at_ms >= session->created_at_ms;
}

/* --- Writing --- */

enum status scope_preconditions(struct input *input, const struct preconditions *preconditions)
{
    return is_whole(input->request) || preconditions->task_id.size == 0
               ? STATUS_OK
               : refuse(input, "Task-Epoch requires permission to write to the entire namespace");
}

/* True unless the write would remove @user_id, or set it to an id other than the caller's. If
 * @is_new, a field that is not set receives the caller's id. */
static bool take_user(const struct request *request, bool is_new, struct text_field *user_id)
{
    if (user_id->kind == FIELD_SET) {
        return slice_equals(user_id->value, scope_user(request));
    }
    if (is_new) {
        *user_id = (struct text_field){FIELD_SET, scope_user(request)};
    }
    return is_new || user_id->kind == FIELD_ABSENT;
}

static bool take_item(const struct request *request, struct item_operation *item)
{
    if (rights_make_item_own(buffer_slice(&request->part_rights), request->ns, scope_user(request),
                             item->key)) {
        return take_user(request, true, &item->user_id);
    }
    return has_items(request, RIGHT_WRITE, item->key);
}

static bool is_reading(const struct operation *operation)
{
    return operation->kind == OPERATION_ITEM_GET || operation->kind == OPERATION_ITEM_CHECK ||
           operation->kind == OPERATION_SESSION_GET || operation->kind == OPERATION_SESSION_CHECK;
}

static bool take_session(const struct request *request, struct slice id,
                         struct operation *operation)
{
    operation->preconditions.session_id = id;
    operation->preconditions.session_user = scope_user(request);
    return has_own(request, is_reading(operation) ? RIGHT_READ : RIGHT_WRITE);
}

/* Deny by default: partial rights allow only the operations handled here. */
static bool take_operation(const struct request *request, struct operation *operation)
{
    if (is_reading(operation) &&
        rights_include(buffer_slice(&request->part_rights), RIGHT_READ, request->ns)) {
        return true;
    }
    switch (operation->kind) {
    case OPERATION_ITEM_GET:
    case OPERATION_ITEM_CHECK:
        return has_items(request, RIGHT_READ, operation->item.key);
    case OPERATION_ITEM_PUT:
    case OPERATION_ITEM_PATCH:
    case OPERATION_ITEM_ADD:
        return take_item(request, &operation->item);
    case OPERATION_ITEM_DELETE:
    case OPERATION_ITEM_TOUCH:
    case OPERATION_ITEM_DELETE_PREFIX:
        return has_items(request, RIGHT_WRITE, operation->item.key);
    case OPERATION_SESSION_PUT:
        return take_session(request, operation->session.id, operation) &&
               take_user(request, true, &operation->session.fields.user_id);
    case OPERATION_SESSION_PATCH:
        return take_session(request, operation->session.id, operation) &&
               take_user(request, false, &operation->session.fields.user_id);
    case OPERATION_SESSION_GET:
    case OPERATION_SESSION_CHECK:
    case OPERATION_SESSION_TOUCH:
    case OPERATION_SESSION_DELETE:
        return take_session(request, operation->session.id, operation);
    case OPERATION_EVENTS_APPEND:
        return take_session(request, operation->append.session_id, operation) &&
               (!operation->append.has_create ||
                take_user(request, true, &operation->append.create.user_id));
    case OPERATION_EVENTS_DELETE:
        return take_session(request, operation->trim.session_id, operation);
    default:
        return false;
    }
}

enum status scope_command(struct input *input, struct command *command)
{
    if (is_whole(input->request)) {
        return STATUS_OK;
    }
    for (uint32_t i = 0; i < command->n_operations; i++) {
        struct operation *operation = &command->operations[i];
        enum status status = scope_preconditions(input, &operation->preconditions);

        if (status == STATUS_OK && !take_operation(input->request, operation)) {
            status = refuse(
                input,
                "your rights cover a different part of the namespace, or user_id is not your id");
        }
        if (status != STATUS_OK) {
            input->refusal.has_op = command->is_transaction;
            input->refusal.op = i;
            return status;
        }
    }
    return STATUS_OK;
}
