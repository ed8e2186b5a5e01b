#include "storage/import/batch.h"

#include "storage/state/expiry.h"

enum status import_refuse(struct import_batch *batch, const char *refusal)
{
    batch->refusal = refusal;
    return STATUS_OK;
}

enum status import_skip(struct import_batch *batch, enum import_skip reason)
{
    batch->skip = reason;
    return STATUS_OK;
}

uint64_t import_time(const struct import_batch *batch, uint64_t time_ms)
{
    return time_ms != 0 ? time_ms : batch->execution->now_ms;
}

struct slice import_object(struct slice document)
{
    return document.size > 0 ? document : slice_of_string("{}");
}

struct import_times import_times(const struct import_batch *batch, struct import_times given)
{
    uint64_t now_ms = batch->execution->now_ms;
    bool is_merge = batch->row.mode == IMPORT_MERGE;
    struct import_times times = given;

    if (given.created_at_ms == 0) {
        times.created_at_ms = import_time(batch, given.updated_at_ms);
    }
    if (is_merge || given.updated_at_ms == 0) {
        times.updated_at_ms = is_merge ? now_ms : times.created_at_ms;
    }
    if (given.ttl_ms != 0 && (is_merge || given.expires_at_ms == 0)) {
        times.expires_at_ms = now_ms + given.ttl_ms;
    }
    if (given.ttl_ms == 0 && given.expires_at_ms > now_ms) {
        uint64_t left_ms = given.expires_at_ms - now_ms;

        times.ttl_ms = left_ms < LIMIT_TTL_MS ? left_ms : LIMIT_TTL_MS;
    }
    return times;
}

static bool exceeds_quota(const struct execution *execution, const struct import_write *write)
{
    uint64_t limit = execution->ns.quotas[QUOTA_BYTES];

    return limit != 0 && write->new_bytes > write->old_bytes &&
           execution->counters.bytes + (write->new_bytes - write->old_bytes) > limit;
}

bool import_admits(struct import_batch *batch, const struct import_write *write)
{
    if (write->old_revision != 0 && batch->row.mode != IMPORT_MERGE) {
        batch->refusal = write->duplicate;
    } else if (write->old_revision > write->replaces) {
        batch->skip = write->replaces == 0 ? IMPORT_SKIP_EXISTS : IMPORT_SKIP_CHANGED;
    } else if (expiry_has_passed(write->expires_at_ms, batch->execution->now_ms)) {
        batch->skip = IMPORT_SKIP_EXPIRED;
    } else if (exceeds_quota(batch->execution, write)) {
        batch->skip = IMPORT_SKIP_QUOTA;
    }
    return batch->refusal == NULL && batch->skip == IMPORT_SKIP_NONE;
}
