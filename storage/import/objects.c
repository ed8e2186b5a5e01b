/* Importing items, erasures and answers (stored idempotent responses): see batch.h. */
#include "storage/import/batch.h"
#include "storage/nouns/erasure.h"
#include "storage/nouns/idempotency.h"
#include "storage/nouns/item.h"
#include "storage/state/item_record.h"

/* --- Items --- */

static struct item_row make_item(const struct import_batch *batch, const struct item_row *given)
{
    struct import_times times =
        import_times(batch, (struct import_times){given->ttl_ms, given->created_at_ms,
                                                  given->updated_at_ms, given->expires_at_ms});
    struct item_row row = *given;

    if (row.content == CONTENT_JSON) {
        row.content_type = slice_of_string(CONTENT_JSON_TYPE);
    } else if (row.content_type.size == 0) {
        row.content_type = slice_of_string(CONTENT_BYTES_TYPE);
    }
    row.revision = batch->execution->revision;
    row.size_bytes = row.value.size;
    row.ttl_ms = times.ttl_ms;
    row.created_at_ms = times.created_at_ms;
    row.updated_at_ms = times.updated_at_ms;
    row.expires_at_ms = times.expires_at_ms;
    return row;
}

enum status import_item(struct import_batch *batch, const struct import_record *record)
{
    struct execution *execution = batch->execution;
    struct item_row row = make_item(batch, &record->item);
    struct import_write write = {
        .replaces = record->replaces,
        .new_bytes = item_bytes(&row),
        .expires_at_ms = row.expires_at_ms,
        .duplicate = "key duplicates an earlier item",
    };
    struct item_session session;
    struct item_row old;
    enum status status = item_find_session(execution, row.key, &session);

    if (status != STATUS_OK) {
        return status;
    }
    if (item_session_is_missing(&session, execution->now_ms)) {
        return import_skip(batch, IMPORT_SKIP_EXPIRED);
    }
    /* An imported item belongs to the session that is there, whatever their times say. */
    row.updated_at_ms = item_session_write_time(&session, row.updated_at_ms);
    status = item_read(execution->txn, execution->ns.id, row.key, &old);
    if (status == STATUS_OK) {
        execution->work_bytes += old.size_bytes;
        write.old_bytes = item_bytes(&old);
        write.old_revision = item_is_live(execution, &session, &old) ? old.revision : 0;
    } else if (status != STATUS_NOT_FOUND) {
        return status;
    }
    return import_admits(batch, &write)
               ? item_import(execution, status == STATUS_OK ? &old : NULL, &row)
               : STATUS_OK;
}

/* --- Erasures --- */

/* Choose an id for an imported erasure that no other erasure has or will get. A future erasure's
 * id is its revision, which is above the import's id. So if *@id is 0, above the import's id, or in
 * use, replace it with the highest free id up to the import's id. Returns STATUS_END if no id is
 * free. */
static enum status choose_id(struct import_batch *batch, uint64_t *id)
{
    struct execution *execution = batch->execution;
    struct erasure_row other;
    enum status status = *id == 0 || *id > batch->row.id
                             ? STATUS_OK
                             : erasure_read(execution->txn, execution->ns.id, *id, &other);

    while (status == STATUS_OK && batch->row.spare_erasure_id > 0) {
        *id = batch->row.spare_erasure_id--;
        status = erasure_read(execution->txn, execution->ns.id, *id, &other);
    }
    if (status == STATUS_OK) {
        return STATUS_END;
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status import_erasure(struct import_batch *batch, const struct erasure_row *given)
{
    struct erasure_row row = *given;
    bool is_done = row.purged_at_ms != 0;
    enum status status;

    if (is_done &&
        expiry_has_passed(row.purged_at_ms + LIMIT_ERASURE_MS, batch->execution->now_ms)) {
        return import_skip(batch, IMPORT_SKIP_EXPIRED);
    }
    status = choose_id(batch, &row.id);
    if (status == STATUS_END) {
        return import_refuse(batch, "id is higher than the cluster's revision, or already in use");
    }
    row.requested_at_ms =
        import_time(batch, row.requested_at_ms != 0 ? row.requested_at_ms : row.purged_at_ms);
    batch->row.is_erasing = batch->row.is_erasing || !is_done;
    return status == STATUS_OK ? erasure_import(batch->execution, &row) : status;
}

/* --- Stored idempotent responses --- */

enum status import_answer(struct import_batch *batch, const struct import_answer *given)
{
    struct execution *execution = batch->execution;
    uint64_t latest_ms = execution->now_ms + LIMIT_IDEMPOTENCY_MS;
    struct idempotency_record record;
    bool is_new;
    enum status status;

    if (given->stored.size == 0) {
        return import_skip(batch, IMPORT_SKIP_TOO_LARGE);
    }
    if (idempotency_decode(given->stored, &record) != STATUS_OK ||
        !idempotency_is_readable(&record)) {
        return import_refuse(batch, "stored is not a response that this version can read");
    }
    execution->work_bytes += given->stored.size;
    if (given->expires_at_ms != 0) {
        record.expires_at_ms = given->expires_at_ms;
    }
    if (record.expires_at_ms <= execution->now_ms) {
        return import_skip(batch, IMPORT_SKIP_EXPIRED);
    }
    if (record.expires_at_ms > latest_ms) {
        record.expires_at_ms = latest_ms;
    }
    status = idempotency_import(execution, given->key, &record, &is_new);
    return status == STATUS_OK && !is_new ? import_skip(batch, IMPORT_SKIP_EXISTS) : status;
}
