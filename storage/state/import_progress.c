#include "storage/state/import_progress.h"

#include "storage/schema/keys.h"
#include "storage/state/expiry.h"

enum status import_read(struct txn *txn, uint64_t namespace_id, struct import_row *row)
{
    struct key key = key_prefix_of_id(KEY_IMPORT, namespace_id);
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    *row = (struct import_row){0};
    return status == STATUS_OK ? import_row_decode(payload, row) : status;
}

static uint64_t due_ms(const struct import_row *row)
{
    return row != NULL && row->status == IMPORT_RUNNING ? row->updated_at_ms + LIMIT_IMPORT_IDLE_MS
                                                        : 0;
}

static enum status move_due(struct txn *txn, uint64_t namespace_id, const struct import_row *was,
                            const struct import_row *now)
{
    return expiry_set(txn, DUE_IMPORT, namespace_id, slice_of(NULL, 0), due_ms(was), due_ms(now));
}

enum status import_save(struct execution *execution, uint64_t namespace_id,
                        const struct import_row *was, struct import_row *row)
{
    struct key key = key_prefix_of_id(KEY_IMPORT, namespace_id);
    enum status status;

    row->updated_at_ms = execution->now_ms;
    buffer_clear(&execution->row);
    import_row_encode(row, &execution->row);
    status = move_due(execution->txn, namespace_id, was, row);
    return status == STATUS_OK
               ? txn_put(execution->txn, key_slice(&key), buffer_slice(&execution->row))
               : status;
}

enum status import_drop_log(struct txn *txn, struct import_row *row)
{
    uint64_t object_id = row->log.object_id;

    row->imported -= row->log_records;
    row->skipped += row->log_records;
    row->log = (struct session_row){0};
    row->log_records = 0;
    row->log_highest_seq = 0;
    return object_id == 0 ? STATUS_OK : purge_add_events(txn, object_id, 0, UINT64_MAX);
}

enum status import_discard(struct execution *execution, uint64_t namespace_id,
                           enum import_status why)
{
    struct import_row was;
    struct import_row row;
    enum status status = import_read(execution->txn, namespace_id, &was);

    if (status != STATUS_OK || was.status != IMPORT_RUNNING) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    row = was;
    row.status = why;
    status = import_drop_log(execution->txn, &row);
    return status == STATUS_OK ? import_save(execution, namespace_id, &was, &row) : status;
}

enum status import_expire(struct execution *execution, uint64_t namespace_id, struct slice name,
                          uint32_t *budget)
{
    (void)name;
    *budget -= *budget > 0 ? 1 : 0;
    return import_discard(execution, namespace_id, IMPORT_DISCARDED_IDLE);
}

enum status import_abandon(struct execution *execution, uint64_t namespace_id, struct slice name,
                           uint32_t *budget)
{
    struct key key = key_prefix_of_id(KEY_IMPORT, namespace_id);
    struct import_row row;
    enum status status = import_read(execution->txn, namespace_id, &row);

    (void)name;
    *budget -= *budget > 0 ? 1 : 0;
    if (status == STATUS_OK) {
        status = move_due(execution->txn, namespace_id, &row, NULL);
    }
    if (status == STATUS_OK) {
        status = import_drop_log(execution->txn, &row);
    }
    return status == STATUS_OK ? txn_delete(execution->txn, key_slice(&key)) : status;
}
