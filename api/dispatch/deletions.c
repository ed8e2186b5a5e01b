#include "api/dispatch/deletions.h"

#include <inttypes.h>

#include "base/core/wire.h"
#include "storage/schema/result.h"
#include "storage/schema/rows.h"

/* Return the audit log's action name for @operation, or NULL if it is not audited. */
static const char *action_of(const struct operation *operation)
{
    switch (operation->kind) {
    case OPERATION_SESSION_DELETE:
        return "delete-session";
    case OPERATION_EVENTS_DELETE:
        return "delete-events";
    case OPERATION_ITEM_DELETE_PREFIX:
        return "delete-prefix";
    case OPERATION_USER_ERASE:
        return "erase-user";
    case OPERATION_IMPORT_BEGIN:
        return operation->import_begin.mode == IMPORT_REPLACE ? "replace-namespace" : NULL;
    default:
        return NULL;
    }
}

bool deletions_are_in(const struct command *command)
{
    for (uint32_t i = 0; i < command->n_operations; i++) {
        if (action_of(&command->operations[i]) != NULL) {
            return true;
        }
    }
    return false;
}

void deletions_sign(const struct request *request, struct command *command)
{
    struct slice name = request_token_name(request);

    for (uint32_t i = 0; i < command->n_operations; i++) {
        if (command->operations[i].kind == OPERATION_SESSION_DELETE) {
            command->caller = name.size > 0 ? name : slice_of_string("anonymous");
        }
    }
}

static void note(struct request *request, const struct operation *operation,
                 const struct operation_result *result)
{
    bool is_of_user = request_token_name(request).size < request->caller_size;
    struct slice target = slice_of(NULL, 0);
    struct buffer detail = BUFFER_EMPTY;
    struct erasure_row erasure;

    if (operation->kind == OPERATION_SESSION_DELETE) {
        target = operation->session.id;
    } else if (operation->kind == OPERATION_EVENTS_DELETE) {
        target = operation->trim.session_id;
        buffer_append_format(&detail, "%s:%" PRIu64,
                             operation->trim.is_rewind ? "after_seq" : "before_seq",
                             operation->trim.seq);
    } else if (operation->kind == OPERATION_ITEM_DELETE_PREFIX && !is_of_user) {
        target = operation->item.key; /* An end user's prefix is omitted: it may hold their id. */
    } else if (operation->kind == OPERATION_IMPORT_BEGIN) {
        target = operation->import_begin.name;
    } else if (result->row_kind == ROW_ERASURE &&
               erasure_row_decode(result->row, &erasure) == STATUS_OK) {
        buffer_append_format(&detail, "erasure:%" PRIu64, erasure.id);
    }
    wire_put_short_bytes(&request->deletions, slice_of_string(action_of(operation)));
    wire_put_short_bytes(&request->deletions, target);
    wire_put_short_bytes(&request->deletions, buffer_slice(&detail));
    buffer_close(&detail);
}

void deletions_note(struct request *request, struct slice command, struct slice result)
{
    struct operation_result outcome = {.outcome = OUTCOME_OK};
    struct result executed = {0};
    struct command decoded;

    if (result.size > 0 && (result_decode(result, &executed) != STATUS_OK || executed.replayed)) {
        return;
    }
    /* Cannot fail: this command has already been decoded once. */
    CHECK(command_decode(command, &decoded, NULL) == STATUS_OK);
    for (uint32_t i = 0; i < decoded.n_operations; i++) {
        /* Stop after the last result. A rejected command has just one, for the failed operation. */
        if (result.size > 0 && !result_next(&executed.operations, &outcome)) {
            break;
        }
        if (action_of(&decoded.operations[i]) != NULL && outcome_is_success(outcome.outcome)) {
            note(request, &decoded.operations[i], &outcome);
        }
    }
    command_close(&decoded);
}
