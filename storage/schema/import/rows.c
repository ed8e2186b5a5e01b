#include "storage/schema/import/rows.h"

#include "base/core/wire.h"
#include "storage/kv/row_format.h"

/* The fields in their stored order. Read row_format.h before changing this table. */
static const struct row_field import_row_fields[] = {
    ROW_FIELD(import_row, id),
    ROW_ENUM(import_row, mode, IMPORT_MODES),
    ROW_ENUM(import_row, status, IMPORT_STATUSES),
    ROW_FIELD(import_row, next_batch),
    ROW_FIELD(import_row, imported),
    ROW_FIELD(import_row, skipped),
    ROW_FIELD(import_row, last_skipped),
    ROW_FIELD(import_row, started_at_ms),
    ROW_FIELD(import_row, updated_at_ms),
    ROW_FIELD(import_row, is_paused),
    ROW_FIELD(import_row, is_gapless),
    ROW_FIELD(import_row, is_erasing),
    ROW_FIELD(import_row, spare_erasure_id),
    ROW_FIELD(import_row, quotas[QUOTA_BYTES]),
    ROW_FIELD(import_row, quotas[QUOTA_TASKS]),
    ROW_FIELD(import_row, quotas[QUOTA_WRITES]),
    ROW_FIELD(import_row, quotas[QUOTA_ANSWER_BYTES]),
    ROW_FIELD(import_row, log.id),
    ROW_FIELD(import_row, log.object_id),
    ROW_FIELD(import_row, log.first_seq),
    ROW_FIELD(import_row, log.last_seq),
    ROW_FIELD(import_row, log.next_seq),
    ROW_FIELD(import_row, log.event_count),
    ROW_FIELD(import_row, log.event_bytes),
    ROW_FIELD(import_row, log.log_count),
    ROW_FIELD(import_row, log.log_bytes),
    ROW_FIELD(import_row, log_records),
    ROW_FIELD(import_row, log_highest_seq),
};

_Static_assert(QUOTAS == 4, "the row of an import has each quota");

DEFINE_ROW_CODEC(import_row)

void import_skipped_add(struct buffer *list, const struct import_skipped *skipped)
{
    wire_put_u32(list, skipped->line);
    wire_put_u8(list, (uint8_t)skipped->reason);
}

bool import_skipped_next(struct slice *walk, struct import_skipped *skipped)
{
    struct wire_reader reader = wire_reader_of(*walk);
    uint32_t line = wire_get_u32(&reader);
    uint8_t reason = wire_get_u8(&reader);

    if (reader.failed || reason >= IMPORT_SKIPS) {
        return false;
    }
    *skipped = (struct import_skipped){.line = line, .reason = (enum import_skip)reason};
    *walk = reader.rest;
    return true;
}

const char *import_mode_name(enum import_mode mode)
{
    static const char *const names[IMPORT_MODES] = {
        [IMPORT_CREATE] = "create", [IMPORT_REPLACE] = "replace", [IMPORT_MERGE] = "merge"};

    return names[mode];
}

const char *import_status_name(enum import_status status)
{
    if (status == IMPORT_RUNNING) {
        return "running";
    }
    return status == IMPORT_DONE ? "done" : "discarded";
}

const char *import_skip_name(enum import_skip reason)
{
    static const char *const names[IMPORT_SKIPS] = {
        [IMPORT_SKIP_NONE] = "none",       [IMPORT_SKIP_EXISTS] = "exists",
        [IMPORT_SKIP_CHANGED] = "changed", [IMPORT_SKIP_EXPIRED] = "expired",
        [IMPORT_SKIP_QUOTA] = "quota",     [IMPORT_SKIP_TOO_LARGE] = "too-large",
    };

    return names[reason];
}
