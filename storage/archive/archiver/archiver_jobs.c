/* Runs the archiver's jobs (job.h), one at a time, and handles their results. archiver_turn.c
 * starts them as follows:
 *
 *   a test restore is due      JOB_TEST
 *   a full backup is due       JOB_EXPORT_LIVE for a small state, a first backup, a gap or damage;
 *                              else JOB_RESTORE, which is followed by JOB_EXPORT_COPY
 *
 * Failures:
 * - If the copy cannot be restored, is damaged or does not fit, JOB_EXPORT_LIVE runs instead. If
 *   the cause may be transient, the restore is retried once first.
 * - The status reports a failed job until a later attempt succeeds, or another node takes over.
 *
 * Incremental backups continue in all these cases. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/core/backoff.h"
#include "base/os/clock.h"
#include "base/os/log.h"
#include "storage/archive/archiver/archiver_private.h"
#include "storage/machine/machine.h"

#define RETRY_MS      1000u
#define RETRY_MOST_MS 60000u
/* Iterations to wait before locking the work directory again, so other archivers get the lock. */
#define RELOCK_TURNS 3u
#define HOUR_MS      (3600ull * 1000)
/* How long a job on a large state retries a failing repository, so that a short outage does not
 * discard hours of work. */
#define LARGE_PATIENCE_MS (HOUR_MS / 2)

/* --- The lock that limits a node's archivers to one restored copy of a large state --- */

/* Try to lock the work directory. Returns false only if another archiver holds the lock. Other
 * errors count as success, so without working locks several archivers may have a copy at once. */
static bool lock_work_directory(const struct archiver *archiver, int operation, int *fd)
{
    *fd = open(archiver->work_directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return *fd < 0 || flock(*fd, operation | LOCK_NB) == 0 || errno != EWOULDBLOCK;
}

static void unlock_work_directory(int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd); /* Nothing was written. */
    }
    *fd = -1;
}

bool archiver_other_has_copy(const struct archiver *archiver)
{
    int fd = -1;
    const bool is_locked = archiver->is_large && !lock_work_directory(archiver, LOCK_SH, &fd);

    unlock_work_directory(&fd);
    return is_locked;
}

/* --- Handling a job's result --- */

static void set_job_activity(struct archiver *archiver, enum archiver_activity activity)
{
    archiver_lock(archiver);
    archiver->job_activity = activity;
    archiver_unlock(archiver);
}

void archiver_end_jobs(struct archiver *archiver)
{
    struct archiver_jobs *jobs = &archiver->jobs;

    job_close(jobs->running);
    job_remove_copy(jobs->copy_directory);
    if (jobs->lock_fd >= 0) {
        jobs->relock_ms = clock_ms() + RELOCK_TURNS * archiver_turn_ms(archiver);
    }
    unlock_work_directory(&jobs->lock_fd);
    /* Make the next pruning reload the catalog. Segments that the old catalog lists as orphans may
     * now belong to a complete backup, and must not be deleted. */
    archiver->prunes_on = false;
    jobs->running = NULL;
    jobs->kind = JOB_NONE;
    jobs->waiting_since_ms = 0;
    jobs->in_use_index = 0;
    set_job_activity(archiver, ARCHIVER_IDLE);
}

static void report(struct archiver *archiver, const char *what, struct error error,
                   char failure[ERROR_MAX_TEXT])
{
    (void)error_prefix(&error, "%s failed", what); /* Only the text is used. */
    if (strcmp(failure, error.text) != 0) {
        log_warn("archive", "repository=%s: %s", archiver->status.url, error.text);
    }
    memcpy(failure, error.text, ERROR_MAX_TEXT);
    archiver_lock(archiver);
    archiver->status.failures++;
    archiver->status.activity = ARCHIVER_FAILING;
    memcpy(archiver->status.error, error.text, sizeof archiver->status.error);
    archiver_unlock(archiver);
}

static void postpone_test(struct archiver *archiver, uint64_t most_ms)
{
    const uint64_t ms = archiver->options.schedule.verify_ms;

    if (ms != UINT64_MAX) {
        archiver->verify_due_ms = archiver_later(clock_ms(), ms < most_ms ? ms : most_ms);
    }
}

/* Schedule the retry of a failed full backup. The delay includes the duration of the failed
 * attempt, so that retries do not keep the disk busy. */
static void postpone_full(struct archiver *archiver)
{
    struct archiver_jobs *jobs = &archiver->jobs;
    const uint64_t took_ms = clock_ms() - jobs->begun_ms;

    jobs->retry_ms = clock_ms() + took_ms +
                     backoff_ms(RETRY_MS, RETRY_MOST_MS, ++jobs->n_failures,
                                (uint64_t)rand_r(&archiver->random));
}

static bool may_be_temporary(enum status status)
{
    return status == STATUS_IO || status == STATUS_TIMEOUT || status == STATUS_BUSY ||
           status == STATUS_UNCERTAIN;
}

/* True if the failed job should fall back to JOB_EXPORT_LIVE. That is pointless if the repository
 * rejected the backup, because it would reject a backup of the live state too. */
static bool needs_live_state(const struct archiver *archiver, enum job_kind kind,
                             enum status status)
{
    if (kind == JOB_RESTORE) {
        return !may_be_temporary(status) || archiver->jobs.n_failures > 0;
    }
    return kind == JOB_EXPORT_COPY &&
           (status == STATUS_CORRUPT || status == STATUS_MISMATCH ||
            (status == STATUS_DISK_FULL && archiver_shares_disk(archiver)));
}

void archiver_abandon_jobs(struct archiver *archiver)
{
    if (archiver->jobs.kind == JOB_TEST) {
        postpone_test(archiver, HOUR_MS);
    } else if (archiver->jobs.kind != JOB_NONE) {
        postpone_full(archiver);
    }
    archiver_end_jobs(archiver);
}

static void fail_job(struct archiver *archiver, const struct error *error)
{
    struct archiver_jobs *jobs = &archiver->jobs;
    const enum job_kind kind = jobs->kind;

    if (kind == JOB_TEST || kind == JOB_RESTORE) {
        report(archiver, "test restore", *error, jobs->test_failure);
        postpone_test(archiver, HOUR_MS);
    } else {
        report(archiver, "full backup", *error, jobs->full_failure);
    }
    archiver_end_jobs(archiver);
    if (kind == JOB_TEST) {
        return;
    }
    if (!needs_live_state(archiver, kind, error->status)) {
        postpone_full(archiver);
        return;
    }
    log_warn("archive",
             "making the full backup from the live state, which is slower than from a test "
             "restore repository=%s",
             archiver->status.url);
    jobs->kind = JOB_EXPORT_LIVE;
}

static struct catalog_full *find_full(struct archiver *archiver, const char *directory)
{
    for (size_t i = 0; i < archiver->catalog.n_fulls; i++) {
        if (strcmp(archiver->catalog.fulls[i].directory, directory) == 0) {
            return &archiver->catalog.fulls[i];
        }
    }
    return NULL;
}

static void finish_restore(struct archiver *archiver, const struct job_result *result)
{
    struct catalog_full *full = find_full(archiver, result->full_directory);

    if (full != NULL) {
        archiver_lock(archiver);
        full->verified = result->verification;
        archiver_count_catalog(archiver);
        archiver_unlock(archiver);
    }
    archiver->jobs.test_failure[0] = '\0';
    postpone_test(archiver, UINT64_MAX);
    if (archiver->jobs.kind == JOB_TEST) {
        archiver_end_jobs(archiver);
    } else {
        archiver->jobs.kind = JOB_EXPORT_COPY;
    }
}

/* Finish a full backup. It counts as failed unless the reloaded catalog lists all its objects,
 * because the repository may have lost some. */
static void finish_export(struct archiver *archiver, const struct job_result *result)
{
    const struct catalog_full *full = find_full(archiver, result->full_directory);
    struct archiver_jobs *jobs = &archiver->jobs;
    struct error error;

    if (full == NULL || !full->is_whole) {
        (void)error_set(&error, STATUS_IO,
                        "\"%s\" was written to %s, but the repository does not list all of its "
                        "objects",
                        result->full_directory, archiver->status.url); /* Reported below. */
        fail_job(archiver, &error);
        return;
    }
    archiver_lock(archiver);
    archiver->status.made_fulls++;
    archiver->status.made_bytes += full->bytes;
    archiver_unlock(archiver);
    chain_state_trust_full(&archiver->chain, true);
    jobs->completed = jobs->asked;
    jobs->full_failure[0] = '\0';
    jobs->n_failures = 0;
    jobs->retry_ms = 0;
    archiver_end_jobs(archiver);
}

enum status archiver_finish_job(struct archiver *archiver, struct error *error)
{
    struct archiver_jobs *jobs = &archiver->jobs;
    const bool is_export = jobs->kind == JOB_EXPORT_COPY || jobs->kind == JOB_EXPORT_LIVE;
    struct job_result result;

    if (jobs->running == NULL || job_result(jobs->running) == NULL) {
        return STATUS_OK;
    }
    if (is_export) {
        enum status status = archiver_load_catalog(archiver, error);

        if (status != STATUS_OK) {
            return status;
        }
    }
    /* Keep the job's activity in the status until the archiver's current iteration ends. */
    archiver_set_activity(archiver, archiver->job_activity);
    result = *job_result(jobs->running);
    job_close(jobs->running);
    jobs->running = NULL;
    jobs->in_use_index = 0;
    if (result.status == STATUS_DISK_FULL) {
        archiver_note_no_space(archiver, result.is_repository_full);
    }
    if (result.has_damage) {
        archiver_note_damage(archiver, 0, result.error.text);
    }
    if (result.status != STATUS_OK) {
        fail_job(archiver, &result.error);
    } else if (is_export) {
        finish_export(archiver, &result);
    } else {
        finish_restore(archiver, &result);
    }
    return STATUS_OK;
}

/* --- Scheduling test restores --- */

#define VERIFY_RANGE_MS (24 * HOUR_MS)

/* Pick the time to restore at random within the last day, so that the tests cover different
 * combinations of backups. */
static uint64_t draw_point_ms(struct archiver *archiver)
{
    const struct catalog *catalog = &archiver->catalog;
    uint64_t end_ms = archiver->status.time_ms;
    uint64_t begin_ms = end_ms > VERIFY_RANGE_MS ? end_ms - VERIFY_RANGE_MS : 0;

    for (size_t i = catalog->n_fulls; i > 0; i--) {
        if (catalog->fulls[i - 1].is_whole && catalog->fulls[i - 1].time_ms <= begin_ms) {
            break;
        }
        if (i == 1) { /* No full backup is that old, so begin at the oldest. */
            begin_ms = catalog->fulls[0].time_ms;
        }
    }
    return begin_ms >= end_ms
               ? end_ms
               : begin_ms + (uint64_t)rand_r(&archiver->random) % (end_ms - begin_ms + 1);
}

bool archiver_verify_is_due(struct archiver *archiver)
{
    uint64_t interval_ms = archiver->options.schedule.verify_ms;
    uint64_t last_ms = archiver->status.verified_ms;
    uint64_t age_ms = archiver_age_ms(archiver, last_ms);

    if (clock_ms() < archiver->verify_due_ms) {
        return false;
    }
    if (last_ms != 0 && age_ms < interval_ms && archiver->jobs.test_failure[0] == '\0') {
        archiver->verify_due_ms = archiver_later(clock_ms(), interval_ms - age_ms);
        return false;
    }
    return true;
}

/* --- Starting a job --- */

/* Choose the point to restore, and protect the backups that it needs from pruning. */
static enum status plan_restore(struct archiver *archiver, struct job_options *options,
                                struct error *error)
{
    const struct catalog *catalog = &archiver->catalog;
    const uint64_t full_index = archiver->status.last_full.index;
    const uint64_t end_index = archiver_end_of_chain(archiver);
    size_t i;

    options->to_time_ms = options->kind == JOB_TEST ? draw_point_ms(archiver) : UINT64_MAX;
    options->to_index = end_index > full_index ? end_index : full_index;
    i = catalog_find_full(catalog, UINT64_MAX, UINT64_MAX, options->to_time_ms);
    archiver->jobs.in_use_index = i < catalog->n_fulls ? catalog->fulls[i].index : 0;
    return archiver_live_hash(archiver, options->to_index, archiver->jobs.hash, error);
}

static enum status launch(struct archiver *archiver, struct error *error)
{
    struct archiver_jobs *jobs = &archiver->jobs;
    const bool is_restore = jobs->kind == JOB_TEST || jobs->kind == JOB_RESTORE;
    struct job_options options = {
        .kind = jobs->kind,
        .url = archiver->url,
        .full = {.base = archiver->base,
                 .keys = archiver->options.keys,
                 .store = archiver->options.store,
                 .cluster_id = archiver->cluster_id,
                 .node = archiver->node,
                 .program = archiver->program,
                 .work_directory = archiver->work_directory,
                 .is_direct = archiver_shares_disk(archiver),
                 .expected_bytes = archiver->sizes.full_bytes},
        .copy_directory = jobs->copy_directory,
        .bytes_per_second = archiver->options.bytes_per_second,
        .reserve_bytes = archiver->options.reserve_bytes,
        .temporary = archiver->options.temporary,
        .patience_ms = archiver->is_large ? LARGE_PATIENCE_MS : 0,
        .data = archiver,
        .on_done = archiver_wake,
    };
    struct machine_position position;
    enum status status = machine_position(archiver->options.store, &position, error);

    if (status == STATUS_OK && is_restore) {
        status = plan_restore(archiver, &options, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    /* A backup's date is when its contents were current, so that retention removes erased data on
     * time. JOB_EXPORT_COPY therefore keeps the time of the JOB_RESTORE before it. */
    if (jobs->kind != JOB_EXPORT_COPY) {
        const uint64_t time_ms = archiver_time_ms(archiver);

        jobs->contents_ms = time_ms > position.time_ms ? time_ms : position.time_ms;
        /* Avoid the time 0, which in the catalog means that a backup's manifest is unreadable. */
        jobs->contents_ms += jobs->contents_ms == 0;
    }
    options.full.now_ms = jobs->contents_ms;
    memcpy(options.hash, jobs->hash, sizeof options.hash);
    set_job_activity(archiver, is_restore ? ARCHIVER_VERIFYING : ARCHIVER_FULL);
    return job_start(&options, &jobs->running, error);
}

bool archiver_may_begin_full(const struct archiver *archiver)
{
    const struct archiver_jobs *jobs = &archiver->jobs;

    return jobs->kind == JOB_NONE &&
           (clock_ms() >= jobs->retry_ms || archiver->asked > jobs->asked);
}

void archiver_begin_jobs(struct archiver *archiver, enum job_kind kind)
{
    struct archiver_jobs *jobs = &archiver->jobs;

    if (archiver->is_large && kind != JOB_EXPORT_LIVE &&
        (clock_ms() < jobs->relock_ms || !lock_work_directory(archiver, LOCK_EX, &jobs->lock_fd))) {
        unlock_work_directory(&jobs->lock_fd);
        return;
    }
    jobs->kind = kind;
    jobs->asked = archiver->asked;
    jobs->begun_ms = clock_ms();
}

void archiver_start_job(struct archiver *archiver)
{
    struct archiver_jobs *jobs = &archiver->jobs;
    struct error error;

    while (jobs->kind != JOB_NONE && jobs->running == NULL) {
        enum status status = archiver_make_room(archiver, jobs->kind, &error);

        if (status == STATUS_END || archiver_is_canceled(archiver)) {
            return;
        }
        if (status == STATUS_DISK_FULL) {
            archiver_note_no_space(archiver, false);
        }
        if (status != STATUS_OK || launch(archiver, &error) != STATUS_OK) {
            fail_job(archiver, &error);
        }
    }
}
