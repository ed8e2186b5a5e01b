/* IMPORT_PUT, IMPORT_END and IMPORT_DISCARD. Each carries the import's id and is safe to retry. */
#include <inttypes.h>

#include "storage/import/batch.h"
#include "storage/import/operations.h"
#include "storage/nouns/namespace.h"
#include "storage/tasks/schedule.h"

static enum status refuse(struct operation_result *result, const char *detail)
{
    result->outcome = OUTCOME_IMPORT_CONFLICT;
    result->text = slice_of_string(detail);
    return STATUS_OK;
}

static enum status refuse_ended(struct operation_result *result, const struct import_row *row)
{
    static const char *const details[IMPORT_STATUSES] = {
        [IMPORT_RUNNING] = "the import is running",
        [IMPORT_DONE] = "the import is already done",
        [IMPORT_DISCARDED_BY_REQUEST] = "the import was discarded by a request",
        [IMPORT_DISCARDED_IDLE] = "the import was discarded, because it was idle for an hour",
        [IMPORT_DISCARDED_BY_ERASURE] = "the import was discarded, because a user's erasure began",
    };

    return refuse(result, details[row->status]);
}

static enum status answer(struct execution *execution, const struct import_row *row,
                          struct operation_result *result)
{
    buffer_clear(&execution->row);
    import_row_encode(row, &execution->row);
    result->outcome = OUTCOME_OK;
    result->row_kind = ROW_IMPORT;
    result->row = buffer_slice(&execution->row);
    return STATUS_OK;
}

static enum status save(struct execution *execution, const struct import_row *was,
                        struct import_row *row, struct operation_result *result)
{
    enum status status = import_save(execution, execution->ns.id, was, row);

    execution->took_revision = true;
    return status == STATUS_OK ? answer(execution, row, result) : status;
}

/* Read the import that @operation refers to. Returns false after an error (in *@status) or a
 * rejection (in @result). */
static bool find_for(struct execution *execution, const struct operation *operation,
                     struct import_row *row, struct operation_result *result, enum status *status)
{
    *status = import_read(execution->txn, execution->ns.id, row);
    if (*status == STATUS_NOT_FOUND) {
        *status = STATUS_OK;
        result->outcome = OUTCOME_NOT_FOUND;
        return false;
    }
    if (*status == STATUS_OK && row->id != operation->import.id) {
        *status = refuse(result, "this is not the latest import of the namespace");
        return false;
    }
    return *status == STATUS_OK;
}

/* --- Batches --- */

/* Return why the import cannot accept a record of @kind at this point, or NULL if it can. */
static const char *check_kind(const struct import_row *row, enum import_kind kind)
{
    bool is_of_session = kind == IMPORT_SESSION || kind == IMPORT_EVENT || kind == IMPORT_EVENT_ID;

    if (row->mode == IMPORT_MERGE && !is_of_session && kind != IMPORT_ITEM) {
        return "kind cannot be merged; only sessions (with their events) and items can";
    }
    if (row->log.object_id != 0 && !is_of_session) {
        return "kind must be session, to complete the preceding events";
    }
    if (row->is_erasing && import_kind_rank(kind) < IMPORT_ERASURE) {
        return "kind must come before the erasures";
    }
    return NULL;
}

static enum status store(struct import_batch *batch, const struct import_record *record)
{
    switch (record->kind) {
    case IMPORT_AGENT:
        return import_agent(batch, &record->agent);
    case IMPORT_SESSION:
        return import_session(batch, record);
    case IMPORT_EVENT:
        return import_event(batch, &record->event);
    case IMPORT_EVENT_ID:
        return import_event_id(batch, &record->event_id);
    case IMPORT_ITEM:
        return import_item(batch, record);
    case IMPORT_TASK:
        return import_task(batch, &record->task);
    case IMPORT_STEP:
        return import_task_step(batch, &record->step);
    case IMPORT_SCHEDULE:
        return import_schedule(batch, &record->schedule);
    case IMPORT_ERASURE:
        return import_erasure(batch, &record->erasure);
    case IMPORT_DELETED_SESSION:
        return import_deleted_session(batch, &record->deleted_session);
    case IMPORT_ANSWER:
        return import_answer(batch, &record->answer);
    }
    return STATUS_CORRUPT;
}

/* Store the records, stopping at the first rejected one. Skipped records are listed in @skipped. */
static enum status store_all(struct import_batch *batch, struct slice records,
                             struct buffer *skipped, struct operation_result *result)
{
    for (uint32_t line = 1; records.size > 0; line++) {
        struct import_record record;
        enum status status = import_record_decode(&records, &record);

        if (status != STATUS_OK) {
            return status;
        }
        batch->execution->work_bytes += EXECUTION_CHANGE_BYTES;
        batch->skip = IMPORT_SKIP_NONE;
        batch->refusal = check_kind(&batch->row, record.kind);
        status = batch->refusal == NULL ? store(batch, &record) : STATUS_OK;
        if (status != STATUS_OK) {
            return status;
        }
        if (batch->refusal != NULL) {
            result->outcome = OUTCOME_INVALID_RECORD;
            result->number = line;
            result->text = slice_of_string(batch->refusal);
            return STATUS_OK;
        }
        if (batch->skip == IMPORT_SKIP_NONE) {
            batch->row.imported++;
        } else {
            batch->row.skipped++;
            import_skipped_add(skipped, &(struct import_skipped){line, batch->skip});
        }
    }
    return STATUS_OK;
}

enum status execute_import_put(struct execution *execution, const struct operation *operation,
                               struct operation_result *result)
{
    uint64_t number = operation->import.batch;
    struct import_batch batch = {.execution = execution};
    struct buffer skipped = BUFFER_EMPTY;
    struct import_row was;
    enum status status;

    if (!find_for(execution, operation, &was, result, &status)) {
        return status;
    }
    if (number != 0 && number == was.next_batch - 1 &&
        (was.status == IMPORT_RUNNING || was.status == IMPORT_DONE)) {
        return answer(execution, &was, result);
    }
    if (was.status != IMPORT_RUNNING) {
        return refuse_ended(result, &was);
    }
    if (number != was.next_batch) {
        buffer_append_format(&execution->row, "the next batch of the import is %" PRIu64,
                             was.next_batch);
        result->outcome = OUTCOME_IMPORT_CONFLICT;
        result->text = buffer_slice(&execution->row);
        return STATUS_OK;
    }
    batch.row = was;
    status = store_all(&batch, operation->import.records, &skipped, result);
    if (status == STATUS_OK && batch.refusal == NULL) {
        batch.row.next_batch++;
        batch.row.last_skipped = buffer_slice(&skipped);
        status = save(execution, &was, &batch.row, result);
    }
    buffer_close(&skipped);
    return status;
}

/* --- Ending or discarding the import --- */

static enum status open_namespace(struct execution *execution, const struct import_row *row)
{
    uint32_t budget = LIMIT_MAINTENANCE_RECORDS;
    enum status status = namespace_end_import(execution, row->quotas);

    return status == STATUS_OK
               ? schedule_unpark(execution, execution->ns.id, slice_of(NULL, 0), &budget)
               : status;
}

enum status execute_import_end(struct execution *execution, const struct operation *operation,
                               struct operation_result *result)
{
    struct import_row was;
    struct import_row row;
    enum status status;

    if (!find_for(execution, operation, &was, result, &status)) {
        return status;
    }
    if (was.status != IMPORT_RUNNING) {
        return was.status == IMPORT_DONE ? answer(execution, &was, result)
                                         : refuse_ended(result, &was);
    }
    if (was.log.object_id != 0) {
        return refuse(result, "the session of the last events is missing; send its line first");
    }
    row = was;
    row.status = IMPORT_DONE;
    status = row.mode == IMPORT_MERGE ? STATUS_OK : open_namespace(execution, &row);
    return status == STATUS_OK ? save(execution, &was, &row, result) : status;
}

enum status execute_import_discard(struct execution *execution, const struct operation *operation,
                                   struct operation_result *result)
{
    struct import_row was;
    struct import_row row;
    enum status status;

    if (!find_for(execution, operation, &was, result, &status)) {
        return status;
    }
    if (was.status != IMPORT_RUNNING) {
        return was.status == IMPORT_DONE ? refuse_ended(result, &was)
                                         : answer(execution, &was, result);
    }
    row = was;
    row.status = IMPORT_DISCARDED_BY_REQUEST;
    status = import_drop_log(execution->txn, &row);
    return status == STATUS_OK ? save(execution, &was, &row, result) : status;
}
