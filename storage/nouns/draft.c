#include "storage/nouns/draft.h"

#include "storage/schema/origin.h"
#include "storage/state/event_id.h"
#include "storage/tasks/epoch.h"
#include "storage/tasks/task.h"

enum status draft_was_appended(struct view *view, const struct session_row *session,
                               struct slice event_id)
{
    struct event_id known;

    return event_id_read(view->txn, session->object_id, event_id, &known);
}

enum status draft_attempt_is_over(struct view *view, uint64_t namespace_id, struct slice task_id,
                                  uint64_t epoch, uint64_t revision, bool *is_over)
{
    struct task_row task;
    enum status status;

    *is_over = false;
    if (view->state->revision <= revision) {
        /* This node has executed nothing after @revision, so the attempt is not known to be
         * over. A draft can even arrive before the log entries that it depends on. */
        return STATUS_OK;
    }
    status = task_read(view->txn, namespace_id, task_id, &task);
    if (status != STATUS_OK) {
        *is_over = status == STATUS_NOT_FOUND;
        return *is_over ? STATUS_OK : status;
    }
    /* The last condition detects a task that lost its worker. Comparing epochs misses that case,
     * because such a task is requeued with its epoch unchanged until another worker takes it. */
    *is_over = task.revision > revision && (!task_is_unfinished(&task) || task.epoch != epoch ||
                                            (task.status == TASK_QUEUED && task.holder.size > 0));
    return STATUS_OK;
}

static enum status check_task(struct view *view, uint64_t namespace_id,
                              const struct preconditions *preconditions,
                              struct operation_result *result)
{
    struct origin_row origin;
    enum status status;

    if (preconditions->task_id.size == 0) {
        return STATUS_OK;
    }
    status = origin_read(view->txn, &origin);
    return status == STATUS_OK ? epoch_check_task(view->txn, namespace_id, origin.numbers_above,
                                                  preconditions, result)
                               : status;
}

enum status draft_check(struct view *view, uint64_t namespace_id, const struct session_row *session,
                        struct slice event_id, const struct preconditions *preconditions,
                        struct operation_result *result)
{
    enum status status;

    *result = (struct operation_result){.outcome = OUTCOME_OK};
    if (session->write_policy == WRITE_POLICY_OWNER && !preconditions->has_epoch) {
        result->outcome = OUTCOME_PRECONDITION_REQUIRED;
        return STATUS_OK;
    }
    if (!preconditions_hold(preconditions, session->revision, session->epoch, result)) {
        return STATUS_OK;
    }
    if (session->status == SESSION_CLOSED) {
        result->outcome = OUTCOME_SESSION_CLOSED;
        return STATUS_OK;
    }
    status = check_task(view, namespace_id, preconditions, result);
    if (status != STATUS_OK || result->outcome != OUTCOME_OK) {
        return status;
    }
    status = draft_was_appended(view, session, event_id);
    if (status == STATUS_OK) {
        result->outcome = OUTCOME_EVENT_ID_REUSED;
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}
