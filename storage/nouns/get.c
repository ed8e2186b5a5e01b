/* Read operations inside a write command. They see the state at execution time, including the
 * command's earlier operations. A missing object is a normal result, and does not roll back the
 * other operations. */
#include "storage/nouns/operations.h"
#include "storage/state/execution.h"
#include "storage/state/view.h"

static struct view view_of(const struct execution *execution)
{
    return (struct view){.txn = execution->txn, .state = txn_state(execution->txn)};
}

/* True if the read succeeded. A missing or deleted object is reported in @result, and *@status is
 * reset to STATUS_OK. Other errors stay in *@status. */
static bool is_found(enum status *status, struct operation_result *result)
{
    if (*status == STATUS_OK) {
        return true;
    }
    if (*status == STATUS_NOT_FOUND || *status == STATUS_CLOSED) {
        result->outcome = *status == STATUS_CLOSED ? OUTCOME_DELETED : OUTCOME_NOT_FOUND;
        result->row_kind = ROW_MISSING;
        *status = STATUS_OK;
    }
    return false;
}

enum status execute_item_get(struct execution *execution, const struct operation *operation,
                             struct operation_result *result)
{
    struct view view = view_of(execution);
    struct item_row row;
    enum status status = view_item(&view, execution->ns.id, operation->item.key, &row);

    if (is_found(&status, result)) {
        item_row_encode(&row, &execution->row);
        result->outcome = OUTCOME_OK;
        result->etag = row.revision;
        result->row_kind = ROW_VALUE;
        result->row = buffer_slice(&execution->row);
    }
    return status;
}

enum status execute_session_get(struct execution *execution, const struct operation *operation,
                                struct operation_result *result)
{
    struct view view = view_of(execution);
    struct session_row row;
    enum status status = view_session(&view, execution->ns.id, operation->session.id, &row);

    if (is_found(&status, result)) {
        session_row_encode(&row, &execution->row);
        result->outcome = OUTCOME_OK;
        result->etag = row.revision;
        result->row_kind = ROW_SESSION_STATE;
        result->row = buffer_slice(&execution->row);
    }
    return status;
}
