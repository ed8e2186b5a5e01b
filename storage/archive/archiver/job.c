#include "storage/archive/archiver/job.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/core/pace.h"
#include "base/os/clock.h"
#include "base/os/files.h"
#include "base/os/foreground.h"
#include "base/os/log.h"
#include "base/os/thread.h"
#include "storage/archive/backup/chain_walk.h"
#include "storage/archive/backup/marks.h"
#include "storage/archive/backup/repository_open.h"
#include "storage/archive/feed/chain_reader.h"
#include "storage/archive/restore/restore.h"

#define SPACE_CHECK_BYTES (8u << 20)
#define LONGEST_SLEEP_MS  50u /* Longest sleep between two checks for cancellation. */

struct job {
    struct job_options options;
    char base[NAMES_BASE_BYTES];
    char cluster_id[NAMES_CLUSTER_BYTES + 1];
    pthread_t thread;
    atomic_bool is_canceled;
    atomic_bool is_done;

    /* Owned by the job's thread until it is done. */
    struct repository *repository;
    struct pace pace;
    uint64_t begun_ms;
    uint64_t unchecked_bytes; /* Bytes processed since the free space was last checked. */
    struct job_result result;
};

static bool is_canceled(void *data)
{
    struct job *job = data;

    return atomic_load(&job->is_canceled);
}

/* Recheck the free space, because the archiver only estimated the job's needs, and clients keep
 * writing. If deleting the temporary files would free enough, wait until they are gone.
 * JOB_EXPORT_LIVE fails instead of waiting, because it holds a read transaction on the state. */
static enum status check_space(struct job *job, struct error *error)
{
    const struct job_options *options = &job->options;
    const uint64_t least_bytes = options->reserve_bytes + REPOSITORY_OBJECT_BYTES;

    for (uint64_t waited_ms = 0;; waited_ms += LONGEST_SLEEP_MS) {
        struct files_space space;
        enum status status = files_space(options->full.work_directory, &space, error);

        if (status != STATUS_OK || space.free_bytes >= least_bytes) {
            return status;
        }
        if (options->kind == JOB_EXPORT_LIVE || waited_ms >= JOB_SPACE_WAIT_MS ||
            is_canceled(job) ||
            files_free_soon(&options->temporary, space.free_bytes) < least_bytes) {
            return error_set(error, STATUS_DISK_FULL,
                             "not enough free disk space to continue: %" PRIu64
                             " MiB must stay free",
                             options->reserve_bytes >> 20);
        }
        clock_sleep_ms(LONGEST_SLEEP_MS);
        /* Exclude the wait from the job's duration, which forecasts use. */
        job->begun_ms += LONGEST_SLEEP_MS;
    }
}

static enum status on_work(void *data, uint64_t bytes, struct error *error)
{
    struct job *job = data;

    foreground_yield();
    pace_spend(&job->pace, bytes);
    while (!is_canceled(job) && !pace_allows(&job->pace, clock_ms())) {
        const uint64_t ms = pace_wait_ms(&job->pace);
        /* The node's state can grow much faster than a slow job. */
        const enum status status = check_space(job, error);

        if (status != STATUS_OK) {
            return status;
        }
        clock_sleep_ms(ms < LONGEST_SLEEP_MS ? (unsigned)ms : LONGEST_SLEEP_MS);
    }
    if (is_canceled(job)) {
        return error_set(error, STATUS_CANCELED, "the backup was canceled");
    }
    job->unchecked_bytes += bytes;
    if (job->unchecked_bytes < SPACE_CHECK_BYTES) {
        return STATUS_OK;
    }
    job->unchecked_bytes = 0;
    return check_space(job, error);
}

/* --- Verifying the backups needed for the newest point --- */

struct check {
    struct job *job;
    uint64_t index;      /* The backups are readable up to this log index. */
    struct error damage; /* The error of the last skipped object. */
};

static enum status on_checked_bytes(void *data, struct slice content, struct error *error)
{
    const struct check *check = data;

    return on_work(check->job, content.size, error);
}

static enum status on_checked_step(void *data, const struct step *step, struct error *error)
{
    struct check *check = data;

    check->index = step->index;
    return on_work(check->job, step->entry.size, error);
}

static void on_skip(void *data, const char *why)
{
    struct check *check = data;

    /* Store the error. check_from() reports it, unless other objects have the same entries. */
    (void)error_set(&check->damage, STATUS_CORRUPT, "%s", why);
}

static enum status check_from(const struct chain_reader *chain, const struct catalog_full *full,
                              struct check *check, struct error *error)
{
    struct manifest manifest;
    enum status status = full_manifest(chain->repository, full->directory, &manifest, error);

    if (status != STATUS_OK) {
        return status;
    }
    status = full_read(chain->repository, full->directory, &manifest, chain->keys, on_checked_bytes,
                       check, error);
    manifest_close(&manifest);
    check->index = full->index;
    if (status == STATUS_OK) {
        status = chain_reader_steps(chain, full->index, on_checked_step, check, error);
    }
    if (status != STATUS_OK || check->index >= chain->catalog.last_index) {
        return status;
    }
    if (check->damage.status != STATUS_OK) {
        return error_set(error, STATUS_CORRUPT, "%s", check->damage.text);
    }
    return error_set(error, STATUS_CORRUPT,
                     "no incremental backup in %slog/ starts at index %" PRIu64, chain->base,
                     check->index + 1);
}

/* Read all backups that a restore of the newest point needs. The test restore may not read them,
 * because it stops at a random point, but disaster recovery depends on them. */
static enum status check_newest(struct job *job, struct error *error)
{
    struct check check = {.job = job};
    struct chain_reader chain = {.repository = job->repository,
                                 .keys = job->options.full.keys,
                                 .data = &check,
                                 .on_skip = on_skip};
    enum status status =
        catalog_load(job->repository, job->base, chain.keys, &chain.catalog, error);
    size_t i;

    if (status != STATUS_OK) {
        return status;
    }
    memcpy(chain.base, job->base, sizeof chain.base);
    i = catalog_find_full(&chain.catalog, UINT64_MAX, UINT64_MAX, UINT64_MAX);
    if (i < chain.catalog.n_fulls) {
        status = check_from(&chain, &chain.catalog.fulls[i], &check, error);
        job->result.has_damage = chain_walk_skips(status);
    }
    catalog_close(&chain.catalog);
    job->begun_ms = clock_ms(); /* Exclude this check from the duration that forecasts use. */
    return status;
}

/* --- Test restores --- */

static void on_damage(void *data, const char *why)
{
    const struct job *job = data;

    log_warn("archive", "the test restore skipped a backup repository=%s: %s",
             repository_url(job->repository), why);
}

static void on_mismatch(void *data, const char *warning)
{
    const struct job *job = data;

    log_warn("archive", "the test restore found wrong hashes repository=%s: %s",
             repository_url(job->repository), warning);
}

static enum status restore_copy(struct job *job, struct restore_facts *facts, struct error *error)
{
    const bool is_test = job->options.kind == JOB_TEST;
    const struct restore_options options = {
        .url = job->options.url,
        .keys = job->options.full.keys,
        .base = job->base,
        .to_revision = UINT64_MAX,
        .to_time_ms = is_test ? job->options.to_time_ms : UINT64_MAX,
        .to_index = is_test ? 0 : job->options.to_index,
        .appends = true,
        .spare_bytes = job->options.reserve_bytes + job->options.full.expected_bytes,
        .is_temporary = true,
        .is_gentle = true,
        .or_latest = true,
        .n_threads = 1, /* Only one read-ahead thread, because each uses 16 MiB. */
        .data = job,
        .is_canceled = is_canceled,
        .patience_ms = job->options.patience_ms,
        .on_work = on_work,
        .on_damage = on_damage,
        .on_mismatch = on_mismatch,
    };
    struct restore *restore;
    enum status status = restore_open(&options, &restore, error);

    if (status != STATUS_OK) {
        return status;
    }
    status = restore_run(restore, job->options.copy_directory, error);
    *facts = *restore_facts(restore);
    restore_close(restore);
    if (status == STATUS_OK && !is_test &&
        memcmp(facts->hash, job->options.hash, sizeof facts->hash) != 0) {
        return error_set(error, STATUS_MISMATCH,
                         "the restored state differs from this node's state at log index %" PRIu64,
                         job->options.to_index);
    }
    return status;
}

static enum status test_restore(struct job *job, struct error *error)
{
    struct job_result *result = &job->result;
    struct restore_facts facts;
    enum status status = job->options.kind == JOB_TEST ? check_newest(job, error) : STATUS_OK;

    if (status == STATUS_OK) {
        status = restore_copy(job, &facts, error);
    }
    /* A restore that started from the chain's parent has no full backup to mark as verified. */
    if (status != STATUS_OK || facts.full_directory[0] == '\0') {
        return status;
    }
    memcpy(result->full_directory, facts.full_directory, sizeof result->full_directory);
    result->verification = (struct names_verification){.when_ms = job->options.full.now_ms +
                                                                  clock_ms() - job->begun_ms,
                                                       .revision = facts.revision,
                                                       .took_ms = clock_ms() - job->begun_ms};
    status = marks_verified(job->repository, facts.full_directory, &result->verification,
                            job->options.full.work_directory, error);
    if (status == STATUS_OK) {
        log_info("archive",
                 "test restore succeeded repository=%s revision=%" PRIu64 " took_ms=%" PRIu64,
                 repository_url(job->repository), facts.revision, result->verification.took_ms);
    }
    return status;
}

/* --- Full backups --- */

static enum status export_store(struct job *job, struct full_making making, struct error *error)
{
    struct manifest manifest;
    enum status status;

    making.repository = job->repository;
    making.base = job->base;
    making.cluster_id = job->cluster_id;
    making.data = job;
    making.on_progress = on_work;
    status = full_create(&making, &manifest, job->result.full_directory, error);
    if (status != STATUS_OK) {
        return status;
    }
    log_info("archive",
             "created a full backup repository=%s index=%" PRIu64 " image_bytes=%" PRIu64
             " took_ms=%" PRIu64,
             repository_url(job->repository), manifest.facts.state.applied_index,
             manifest.image_bytes, clock_ms() - job->begun_ms);
    manifest_close(&manifest);
    return STATUS_OK;
}

enum status job_read_hash(struct store *store, uint64_t hash[2], struct error *error)
{
    struct txn *txn = NULL;
    enum status status = txn_begin_read(store, &txn, error);

    if (status == STATUS_OK) {
        txn_state_hash(txn, hash);
        txn_end_read(txn);
        txn_reader_close(txn);
    }
    return status;
}

/* Make a full backup of the restored copy. The copy's hash must equal the live state's, and the
 * export checks the records against that hash. */
static enum status export_copy(struct job *job, struct error *error)
{
    const struct store_options options = {.directory = job->options.copy_directory,
                                          .is_temporary = true};
    struct full_making making = job->options.full;
    uint64_t hash[2] = {0, 0};
    enum status status = store_open(&options, &making.store, error);

    if (status != STATUS_OK) {
        return status;
    }
    status = job_read_hash(making.store, hash, error);
    if (status == STATUS_OK) {
        making.is_direct = true;
        status = memcmp(hash, job->options.hash, sizeof hash) == 0
                     ? export_store(job, making, error)
                     : error_set(error, STATUS_MISMATCH, "the restored state in \"%s\" was changed",
                                 options.directory);
    }
    store_close(making.store);
    return status;
}

/* --- Running a job on its own thread --- */

void job_remove_copy(const char *copy_directory)
{
    struct error error;

    if (files_remove_directory(copy_directory, &error) != STATUS_OK) {
        log_warn("archive", "could not remove the state of a test restore: %s", error.text);
    }
}

static enum status work(struct job *job, struct error *error)
{
    const struct repository_options options = {.url = job->options.url,
                                               .data = job,
                                               .is_canceled = is_canceled,
                                               .patience_ms = job->options.patience_ms,
                                               .reads_gently = true};
    enum status status = repository_open(&options, &job->repository, error);

    if (status != STATUS_OK) {
        return status;
    }
    if (job->options.kind == JOB_EXPORT_LIVE) {
        status = export_store(job, job->options.full, error);
    } else if (job->options.kind == JOB_EXPORT_COPY) {
        status = export_copy(job, error);
    } else {
        status = test_restore(job, error);
    }
    job->result.is_repository_full = repository_is_full(job->repository);
    repository_close(job->repository);
    return status;
}

static void *run(void *data)
{
    struct job *job = data;

    thread_set_name("backup");
    thread_give_way();
    job->begun_ms = clock_ms();
    job->pace = pace_of(job->options.bytes_per_second, job->begun_ms);
    job->result.status = work(job, &job->result.error);
    if (job->options.kind != JOB_RESTORE || job->result.status != STATUS_OK) {
        job_remove_copy(job->options.copy_directory);
    }
    atomic_store(&job->is_done, true);
    job->options.on_done(job->options.data);
    return NULL;
}

enum status job_start(const struct job_options *options, struct job **job, struct error *error)
{
    struct job *started = memory_new_zeroed(1, sizeof *started);
    enum status status;

    CHECK(options->kind != JOB_NONE);
    started->options = *options;
    /* Neither string can be truncated. */
    (void)snprintf(started->base, sizeof started->base, "%s", options->full.base);
    (void)snprintf(started->cluster_id, sizeof started->cluster_id, "%s", options->full.cluster_id);
    status = thread_start(&started->thread, "backup", run, started, error);
    if (status != STATUS_OK) {
        free(started);
        return status;
    }
    *job = started;
    return STATUS_OK;
}

const struct job_result *job_result(struct job *job)
{
    return atomic_load(&job->is_done) ? &job->result : NULL;
}

void job_close(struct job *job)
{
    if (job == NULL) {
        return;
    }
    atomic_store(&job->is_canceled, true);
    CHECK(pthread_join(job->thread, NULL) == 0);
    free(job);
}
