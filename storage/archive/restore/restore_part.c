/* Restores only the records of selected sessions and items from a full backup. */
#include "storage/archive/backup/full.h"
#include "storage/archive/backup/full_cursor.h"
#include "storage/archive/restore/restore_private.h"
#include "storage/export/needed_keys.h"
#include "storage/kv/bulk.h"
#include "storage/schema/feature.h"

#define STEP_BYTES (8u << 20) /* Flush buffered records at this size. */

struct part {
    struct manifest manifest;
    struct needed_keys *needed;
    struct bulk *bulk;
    struct buffer last_key; /* The last key that was read from the backup. */
};

bool restore_is_at_full(const struct restore *restore)
{
    const struct restore_start *start = &restore->starts[0];
    const struct catalog *catalog = &start->chain->catalog;

    if (start->full == NULL) {
        return false;
    }
    return restore->options.to_revision == start->full->revision ||
           (catalog->last_revision <= start->full->revision && restore->damaged_end == NULL &&
            (restore->facts.end_index == start->index ||
             restore->facts.end_index == catalog->last_index));
}

/* Reject a backup of a newer feature level, which may store parts of a session in records that this
 * version would skip. */
static enum status check_level(struct slice header)
{
    unsigned level;
    enum status status = feature_level_decode(header, &level);

    return status == STATUS_OK && level > FEATURE_LEVEL ? STATUS_UNSUPPORTED : status;
}

static enum status on_record(void *data, struct slice key, struct slice payload,
                             struct error *error)
{
    struct part *part = data;
    enum status status = needed_keys_offer(part->needed, key, payload);

    buffer_clear(&part->last_key);
    buffer_append_slice(&part->last_key, key);
    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK;
    }
    if (status == STATUS_OK && key.data[0] == KEY_HEADER) {
        status = check_level(payload);
    }
    if (status != STATUS_OK) {
        return error_set(error, status, "could not read a record of the full backup: %s",
                         status_text(status));
    }
    status = bulk_put(part->bulk, key, payload, error);
    return status == STATUS_OK && bulk_unkept_bytes(part->bulk) >= STEP_BYTES
               ? bulk_keep(part->bulk, key, error)
               : status;
}

static enum status copy_records(struct restore *restore, struct part *part, struct error *error)
{
    struct full_cursor *cursor = full_cursor_open(
        restore->repository, restore->facts.full_directory, &part->manifest, restore->options.keys);
    enum status status = STATUS_OK;
    struct slice from;

    while (status == STATUS_OK &&
           needed_keys_next(part->needed, buffer_slice(&part->last_key), &from)) {
        status = restore_work(restore, IMAGE_BLOCK_BYTES, error);
        if (status == STATUS_OK) {
            status = full_cursor_next(cursor, from, on_record, part, error);
        }
    }
    full_cursor_close(cursor);
    return status == STATUS_END ? STATUS_OK : status;
}

enum status restore_run_part(struct restore *restore, const struct export_options *wanted,
                             const char *directory, struct error *error)
{
    struct part part = {.last_key = BUFFER_EMPTY};
    struct buffer note = BUFFER_EMPTY;
    enum status status =
        full_manifest(restore->repository, restore->facts.full_directory, &part.manifest, error);

    if (status != STATUS_OK) {
        return status;
    }
    status = bulk_open(directory, 0, &part.bulk, &note, error);
    buffer_close(&note);
    if (status != STATUS_OK) {
        manifest_close(&part.manifest);
        return status;
    }
    part.needed = needed_keys_open(wanted);
    status = copy_records(restore, &part, error);
    if (status == STATUS_OK) {
        status = bulk_finish(part.bulk, &part.manifest.facts.state, error);
    }
    needed_keys_close(part.needed);
    bulk_close(part.bulk);
    manifest_close(&part.manifest);
    buffer_close(&part.last_key);
    return status;
}
