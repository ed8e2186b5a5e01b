#include "raft/node/node_storage.h"

#include "raft/recovery/received.h"
#include "storage/archive/archiver/archive.h"
#include "storage/archive/mirror/mirror.h"
#include "storage/kv/compact.h"
#include "storage/kv/flush/disk_space.h"
#include "storage/kv/flush/last_flush.h"
#include "storage/kv/scrub/scrub.h"
#include "storage/kv/volume.h"
#include "storage/machine/rates.h"
#include "storage/machine/totals.h"
#include "storage/snapshot/image_spool.h"

static bool has_archive(const struct node_storage *storage)
{
    return storage->options.settings->archive != NULL &&
           !archive_is_off(storage->options.settings->archive);
}

/* Disk space that the journal, snapshots and the archive try to leave free: twice the floor below
 * which the cluster rejects writes. Incremental backups may use part of this space. */
static uint64_t reserve_bytes(const struct node_storage *storage)
{
    return 2 * storage->options.settings->free_disk_floor_bytes;
}

static uint64_t at_most(uint64_t bytes, uint64_t most)
{
    return bytes < most ? bytes : most;
}

static uint64_t temporary_bytes(const struct node_storage *storage)
{
    return image_spools_disk_bytes(storage->spools) + image_spools_disk_bytes(storage->exports);
}

/* Return the bytes of snapshot and export files that count as free space, so that these files cause
 * no backups or journal entries to be deleted. Returns 0 shortly before writes would be rejected.
 * That threshold is up to a quarter below --free-disk-floor, because one snapshot and one export
 * together can leave slightly less than the floor free. */
static uint64_t count_for_reserve(void *data, uint64_t free_bytes)
{
    const struct node_storage *storage = data;
    const uint64_t floor = storage->options.settings->free_disk_floor_bytes;
    const uint64_t bytes = temporary_bytes(storage);

    return free_bytes + at_most(bytes, floor / 4) < floor ? 0 : bytes;
}

/* Count snapshot and export files as free space, but only up to half of --free-disk-floor, so that
 * the other half stays free for the log and the state. */
uint64_t node_storage_count_for_floor(void *data, uint64_t free_bytes)
{
    const struct node_storage *storage = data;
    const uint64_t floor = storage->options.settings->free_disk_floor_bytes;

    return free_bytes >= reserve_bytes(storage) ? 0 : at_most(temporary_bytes(storage), floor / 2);
}

/* A flush that finds no space stops the node, whereas a snapshot or an export can be made again.
 * Their files take space, and while one is being written, the state file reuses no pages. */
static void make_room_for_flush(void *data, uint64_t left_bytes)
{
    const struct node_storage *storage = data;

    if (left_bytes < storage->options.settings->free_disk_floor_bytes / 8) {
        image_spools_discard(storage->spools);
        image_spools_discard(storage->exports);
    }
}

static enum status open_journal(struct node_storage *storage, struct error *error)
{
    const struct journal_options options = {
        .directory = identity_journal_directory(storage->options.directory),
        .kept_bytes = has_archive(storage) ? LIMIT_JOURNAL_KEPT_BYTES : 0,
        .reserve_bytes = reserve_bytes(storage),
        .temporary = {count_for_reserve, storage},
        .low_disk_bytes = storage->options.settings->free_disk_floor_bytes / 8,
        .is_on_demand = !has_archive(storage),
        .first_hold_ms = LIMIT_HOLD_MS,
    };

    return journal_open(&options, &storage->journal, error);
}

/* Set up the writers of snapshot files and export files, which share one directory. */
static enum status open_spools(struct node_storage *storage, struct error *error)
{
    struct image_spools_options options = {
        .store = storage->store,
        .directory = identity_images_directory(storage->options.directory),
        .reserve_bytes = reserve_bytes(storage),
        .bytes_per_second = storage->options.settings->transfer_rate,
        .data = storage->options.data,
        .is_urgent = storage->options.is_urgent,
        .on_damage = storage->options.on_snapshot_damage,
    };
    enum status status = image_spools_open(&options, &storage->spools, error);

    options.has_exports = true;
    options.is_urgent = NULL; /* Exports are never urgent: no member waits for them. */
    return status == STATUS_OK ? image_spools_open(&options, &storage->exports, error) : status;
}

static enum status open_store(struct node_storage *storage, const struct store_options *options,
                              struct error *error)
{
    enum status status = store_open(options, &storage->store, error);
    bool was_scrubbed;

    /* Skip both checks if a snapshot failed in the previous process, because they could read the
     * same bad page. */
    if (status != STATUS_OK || storage->options.settings->snapshot_fault != SNAPSHOT_FAULT_NONE) {
        return status;
    }
    status = last_flush_check(storage->store, error);
    return status == STATUS_OK && storage->options.settings->scrub_interval_s > 0
               ? scrub_if_small(storage->store, &was_scrubbed, error)
               : status;
}

enum status node_storage_open(struct node_storage *storage,
                              const struct node_storage_options *options, struct error *error)
{
    const struct store_options store_options = {
        .directory = identity_state_directory(options->directory),
        .on_damage = options->on_damage,
        .data = options->data,
    };
    struct applier_options applier_options = {
        .make_room = {make_room_for_flush, storage},
        .data = options->data,
        .on_result = options->on_result,
        .on_done = options->on_done,
        .on_failure = options->on_failure,
    };
    enum status status = received_install(identity_received_directory(options->directory),
                                          store_options.directory, error);

    storage->options = *options;
    if (status == STATUS_OK) {
        status = compact_clean_up(store_options.directory, error);
    }
    if (status == STATUS_OK) {
        status = open_store(storage, &store_options, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    volume_warn(store_options.directory);
    status = machine_position(storage->store, &storage->position, error);
    if (status == STATUS_OK &&
        disk_space_free_bytes(storage->store) < options->settings->free_disk_floor_bytes) {
        status = disk_space_trim(storage->store, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    status = open_spools(storage, error);
    if (status != STATUS_OK) {
        return status;
    }
    status = open_journal(storage, error);
    if (status != STATUS_OK) {
        return status;
    }
    applier_options.store = storage->store;
    applier_options.journal = storage->journal;
    storage->rates = rates_new();
    applier_options.rates = storage->rates;
    applier_options.budget = options->settings->budget;
    applier_options.feature_level = options->settings->feature_level;
    applier_options.scrub_interval_s = options->settings->scrub_interval_s;
    return applier_open(&applier_options, &storage->applier, error);
}

static enum status open_archive(struct node_storage *storage, struct error *error)
{
    const struct archive_options options = {
        .urls = storage->options.settings->archive,
        .key_file = storage->options.settings->archive_key_file,
        .local_directory = identity_archive_directory(storage->options.directory),
        .work_directory = identity_work_directory(storage->options.directory),
        .authority = storage->options.authority,
        .local_bytes = storage->options.settings->archive_local_bytes,
        .archiver =
            {
                .store = storage->store,
                .journal = storage->journal,
                .node = storage->options.name,
                .program = storage->options.version,
                .schedule = {.delta_ms = storage->options.settings->archive_delta_ms,
                             .full_ms = storage->options.settings->archive_full_ms},
                .retention = retention_of_days(storage->options.settings->archive_retention_days),
                .restore_target_ms = storage->options.settings->archive_restore_target_ms,
                .bytes_per_second = storage->options.settings->transfer_rate,
                .reserve_bytes = reserve_bytes(storage),
                .temporary = {count_for_reserve, storage},
                .data = storage->options.data,
                .identify = storage->options.identify,
                .is_chosen = storage->options.is_archiving,
                .is_substitute = storage->options.is_substitute,
                .is_behind = storage->options.is_behind,
                .time_ms = storage->options.time_ms,
                .is_time_current = storage->options.is_time_current,
            },
    };

    return has_archive(storage) ? archive_open(&options, &storage->archive, error) : STATUS_OK;
}

static enum status open_mirror(struct node_storage *storage, struct error *error)
{
    const struct mirror_options options = {
        .url = storage->options.settings->mirror,
        .store = storage->store,
        .node = storage->options.name,
        .data = storage->options.data,
        .identify = storage->options.identify,
        .is_chosen = storage->options.is_mirroring,
    };

    return options.url == NULL ? STATUS_OK : mirror_open(&options, &storage->mirror, error);
}

enum status node_storage_start(struct node_storage *storage, struct error *error)
{
    enum status status = open_archive(storage, error);

    if (status != STATUS_OK) {
        return status;
    }
    status = open_mirror(storage, error);
    if (status != STATUS_OK) {
        return status;
    }
    return totals_open(storage->store, &storage->totals, error);
}

void node_storage_stop(struct node_storage *storage)
{
    if (storage->applier != NULL) {
        applier_close(storage->applier);
        storage->applier = NULL;
    }
}

void node_storage_close(struct node_storage *storage)
{
    node_storage_stop(storage);
    totals_close(storage->totals);
    mirror_close(storage->mirror);
    archive_close(storage->archive);
    journal_close(storage->journal);
    /* Close the spools after the archive and the journal, which query their size. */
    image_spools_close(storage->exports);
    image_spools_close(storage->spools);
    rates_free(storage->rates);
    store_close(storage->store);
}
