#include "raft/node/level_file.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/core/wire.h"
#include "base/os/clock.h"
#include "base/os/files.h"
#include "raft/log/note_file.h"

#define NAME      "/level-age"
#define PERIOD_MS 10000U /* A kill loses at most this much of the age. */
/* A lower age is not saved, because most starts leave the level pending for a moment. */
#define LEAST_AGE_MS 1000U

static bool decode(struct level_file *file, struct slice record)
{
    struct wire_reader reader = wire_reader_of(record);
    const unsigned level = wire_get_u32(&reader);
    const uint64_t age_ms = wire_get_u64(&reader);

    if (!slice_equals_string(wire_get_bytes(&reader), file->cluster_id) ||
        !slice_equals_string(wire_get_bytes(&reader), file->version) ||
        wire_done(&reader) != STATUS_OK) {
        return false;
    }
    file->stored = (struct supported_level){.level = level, .age_ms = age_ms};
    return true;
}

static enum status write_record(const struct level_file *file, const char *path,
                                struct supported_level supported, struct error *error)
{
    struct buffer record = BUFFER_EMPTY;
    enum status status;

    wire_put_u32(&record, supported.level);
    wire_put_u64(&record, supported.age_ms);
    wire_put_bytes(&record, slice_of_string(file->cluster_id));
    wire_put_bytes(&record, slice_of_string(file->version));
    status = note_file_write(path, buffer_slice(&record), error);
    buffer_close(&record);
    return status;
}

static enum status remove_file(const char *path, struct error *error)
{
    if (unlink(path) != 0 && errno != ENOENT) {
        return files_error("remove", path, error);
    }
    return files_sync_parent(path, error);
}

/* Write @supported, or remove the file if its level is 0. */
static void store(struct level_file *file, struct supported_level supported)
{
    char *path = files_join(file->directory, NAME);
    struct error error;
    const enum status status = supported.level == 0 ? remove_file(path, &error)
                                                    : write_record(file, path, supported, &error);

    if (status == STATUS_OK) {
        file->stored = supported;
    }
    if (log_reminder_is_due(&file->failure, status != STATUS_OK, clock_ms())) {
        log_warn("node", "could not save the progress of --feature-delay: %s", error.text);
    }
    free(path);
}

void level_file_load(struct level_file *file)
{
    char *path = files_join(file->directory, NAME);
    struct buffer record = BUFFER_EMPTY;
    struct error error;
    const enum status status = note_file_read(path, &record, &error);

    file->stored = (struct supported_level){};
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        log_warn("node", "--feature-delay begins again: %s", error.text);
    }
    if (status != STATUS_NOT_FOUND &&
        (status != STATUS_OK || !decode(file, buffer_slice(&record)))) {
        store(file, file->stored);
    }
    buffer_close(&record);
    free(path);
}

void level_file_save(struct level_file *file, const struct node_status *status, bool is_final)
{
    const uint64_t stored_ms = file->stored.age_ms;
    struct supported_level pending = status->supported;

    if (status->id == 0) {
        return; /* The node has not published a status as a member yet. */
    }
    if (pending.level <= status->feature_level || pending.age_ms < LEAST_AGE_MS) {
        pending = (struct supported_level){};
    }
    if (pending.level != file->stored.level || pending.age_ms < stored_ms ||
        pending.age_ms - stored_ms >= (is_final ? 1 : PERIOD_MS)) {
        store(file, pending);
    }
}
