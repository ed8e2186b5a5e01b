/* The thread, in turns, of a second or when it is asked:
 *
 * 1. Until the node is in a cluster, and the one to archive, it waits; but if that one does not
 *    archive, or somebody asks this one, it does it all the same.
 * 2. It loads the catalog of the chain: where that ends is where it goes on.
 * 3. What the journal has behind that becomes deltas: when there is enough for one, or what waits
 *    is old enough.
 * 4. If the journal does not have it any more, or there is no chain yet, or a restore would take
 *    too long, it starts a job that makes a full (archiver_jobs.c).
 * 5. When nothing else is to be done, old deltas are merged.
 * 6. Now and then, what is not needed any more is removed.
 *
 * What can go wrong:
 * - The repository fails: it is told once, and tried again after a while that gets longer. Then the
 *   catalog is loaded anew.
 * - Another archiver has written what this one was about to: its delta is read, and the chain goes
 *   on behind it.
 * - The repository has lost what was archived last: that is archived again (archiver_loss.c).
 * - A backup that the newest point needs is damaged or gone: a new full is made (archiver_loss.c).
 * - What is there is of another history: that is told, and nothing is written (archiver_history.c).
 * - What is executed comes faster than it is archived: the journal keeps it, and the lag shows. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/core/backoff.h"
#include "base/core/check.h"
#include "base/core/limits.h"
#include "base/core/memory.h"
#include "base/os/clock.h"
#include "base/os/files.h"
#include "base/os/log.h"
#include "base/os/thread.h"
#include "base/os/usage.h"
#include "storage/archive/archiver/archiver_private.h"
#include "storage/archive/backup/repository_open.h"

#define TURN_MS         1000u
#define SHORT_MS        3000u /* Failures that pass by then are not told. */
#define RETRY_MS        1000u
#define RETRY_MOST_MS   60000u
#define JOB_RETRIES     10u /* Failed turns after which the result of a job is discarded. */
#define DELTA_MS        10000u
#define FULL_MS         (24ull * 3600 * 1000)
#define RESTORE_MS      120000u
#define PRUNE_MS        (3600ull * 1000)
#define VERIFY_MS       (24ull * 3600 * 1000)
#define FIRST_VERIFY_MS (3600ull * 1000) /* A node that is started every day verifies too. */
#define MARK_MS         60000u
#define STAND_IN_MS     180000u

/* @ms later than @then_ms; UINT64_MAX: never. */
uint64_t archiver_later(uint64_t then_ms, uint64_t ms)
{
    return ms > UINT64_MAX - then_ms ? UINT64_MAX : then_ms + ms;
}

void archiver_lock(struct archiver *archiver)
{
    CHECK(pthread_mutex_lock(&archiver->mutex) == 0);
}

void archiver_unlock(struct archiver *archiver)
{
    CHECK(pthread_mutex_unlock(&archiver->mutex) == 0);
}

bool archiver_is_canceled(void *data)
{
    struct archiver *archiver = data;

    return atomic_load(&archiver->is_closing);
}

/* Wait until woken, for @ms at most. With the lock held. */
void archiver_wait_for(struct archiver *archiver, uint64_t ms)
{
    (void)clock_condition_wait_ms(&archiver->wake, &archiver->mutex, ms);
}

void archiver_wake(void *data)
{
    struct archiver *archiver = data;

    archiver_lock(archiver);
    archiver->is_woken = true;
    CHECK(pthread_cond_signal(&archiver->wake) == 0);
    archiver_unlock(archiver);
}

const char *archiver_activity_text(enum archiver_activity activity)
{
    static const char *const texts[] = {
        [ARCHIVER_WAITING] = "waiting", [ARCHIVER_STANDBY] = "standby",
        [ARCHIVER_IDLE] = "idle",       [ARCHIVER_DELTA] = "delta",
        [ARCHIVER_FULL] = "full",       [ARCHIVER_MERGING] = "merging",
        [ARCHIVER_PRUNING] = "pruning", [ARCHIVER_VERIFYING] = "verifying",
        [ARCHIVER_FAILING] = "failing",
    };

    return texts[activity];
}

void archiver_set_activity(struct archiver *archiver, enum archiver_activity activity)
{
    archiver_lock(archiver);
    archiver->status.activity = activity;
    archiver_unlock(archiver);
}

/* --- Turns --- */

static void succeed(struct archiver *archiver, enum archiver_activity rests, bool is_done)
{
    const struct archiver_jobs *jobs = &archiver->jobs;
    const char *failure = jobs->full_failure[0] != '\0' ? jobs->full_failure : jobs->test_failure;

    if (archiver->n_retries > 0) {
        log_info("archive", "archiving recovered repository=%s", archiver->status.url);
    }
    archiver->n_retries = 0;
    archiver_note_lag(archiver);
    archiver_lock(archiver);
    if (rests == ARCHIVER_STANDBY) {
        chain_state_note_foreign(&archiver->chain, false,
                                 0); /* The member that archives reports it. */
        archiver->status.exposure = ARCHIVER_PROTECTED;
    }
    archiver->status.activity = failure[0] == '\0' ? rests : ARCHIVER_FAILING;
    memcpy(archiver->status.error, failure, sizeof archiver->status.error);
    if (is_done) {
        chain_state_note_foreign(&archiver->chain, false, 0);
        archiver->status.completed = jobs->completed;
    }
    archiver_unlock(archiver);
}

static void fail(struct archiver *archiver, enum status status, const struct error *error)
{
    if (archiver->n_retries++ == 0 || strcmp(archiver->status.error, error->text) != 0) {
        log_warn("archive", "archiving paused, will retry repository=%s: %s", archiver->status.url,
                 error->text);
    }
    if (status == STATUS_DISK_FULL) {
        archiver_note_no_space(archiver, repository_is_full(archiver->repository));
    }
    /* Incremental backups need the space first, and another history gets no full backup. A copy
     * that waits for this repository would also hold up the node's other archivers. */
    if (status == STATUS_DISK_FULL || status == STATUS_MISMATCH ||
        (archiver->n_retries >= JOB_RETRIES &&
         (archiver->jobs.running == NULL || job_result(archiver->jobs.running) != NULL))) {
        archiver_abandon_jobs(archiver);
    }
    chain_state_note(&archiver->chain, CHAIN_FORGOTTEN);
    archiver_lock(archiver);
    archiver->status.activity = ARCHIVER_FAILING;
    archiver->status.failures++;
    if (status == STATUS_MISMATCH) {
        chain_state_note_foreign(&archiver->chain, true, clock_ms());
    }
    memcpy(archiver->status.error, error->text, sizeof archiver->status.error);
    archiver_unlock(archiver);
}

uint64_t archiver_turn_ms(const struct archiver *archiver)
{
    uint64_t delta_ms = archiver->options.schedule.delta_ms;

    return delta_ms < TURN_MS ? delta_ms : TURN_MS;
}

/* Milliseconds until the next turn: longer after each failure, and never the same for all nodes. */
static uint64_t rest_ms(struct archiver *archiver)
{
    if (archiver->n_retries == 0) {
        return archiver_turn_ms(archiver);
    }
    return backoff_ms(RETRY_MS, RETRY_MOST_MS, archiver->n_retries,
                      (uint64_t)rand_r(&archiver->random));
}

/* Of which chain this is; another one than before is not looked at yet. */
static void set_base(struct archiver *archiver, uint64_t node_id)
{
    char base[NAMES_BASE_BYTES];

    names_base(archiver->cluster_id, node_id, base);
    if (strcmp(base, archiver->base) != 0) {
        archiver_end_jobs(archiver); /* Also removes the copy that a killed process left. */
        memcpy(archiver->base, base, sizeof base);
        chain_state_note(&archiver->chain, CHAIN_FORGOTTEN);
        archiver->known_index = 0;
        archiver->reload_due_ms = 0;
    }
}

static void turn(struct archiver *archiver)
{
    const struct archiver_options *options = &archiver->options;
    uint64_t node_id = 0;
    struct error error;
    enum status status;
    struct archiver_turn turn;
    bool is_writer;
    bool is_archiving;

    archiver_lock(archiver);
    turn.is_asked = archiver->n_asked > archiver->asked;
    archiver->asked = archiver->n_asked;
    archiver->is_woken = false;
    archiver_unlock(archiver);
    if (!options->identify(options->data, archiver->cluster_id, &node_id)) {
        archiver_set_activity(archiver, ARCHIVER_WAITING);
        archiver_end_jobs(archiver);
        return;
    }
    set_base(archiver, archiver->is_local ? node_id : 0);
    turn.is_chosen = archiver->is_local || options->is_chosen(options->data, archiver->status.url);
    is_writer = turn.is_chosen || clock_ms() < archiver->stand_in_until_ms;
    is_archiving = is_writer || archiver->jobs.kind != JOB_NONE ||
                   (archiver->asked > archiver->status.completed &&
                    (options->is_behind == NULL || !options->is_behind(options->data)));
    if (archiver->was_writer && !is_writer) {
        archiver_hand_over(archiver);
    }
    status = is_archiving ? archiver_take_turn(archiver, &turn, &error)
                          : archiver_watch_other(archiver, &error);
    archiver->was_writer = is_writer && status == STATUS_OK;
    archiver_lift_journal_limit(archiver, is_archiving);
    if (status == STATUS_OK) {
        succeed(archiver, is_writer ? ARCHIVER_IDLE : ARCHIVER_STANDBY,
                is_archiving && archiver->chain.ahead_since_ms == 0);
    } else if (!archiver_is_canceled(archiver)) {
        fail(archiver, status, &error);
        archiver_note_lag(archiver);
    }
}

/* A node that was never in a cluster has nothing to archive. */
static void finish(struct archiver *archiver)
{
    struct error error;
    const enum status status =
        archiver->base[0] == '\0' ? STATUS_OK : archiver_take_last_turn(archiver, &error);

    archiver_lock(archiver);
    if (status != STATUS_OK) {
        archiver->last_turn = error;
    }
    archiver->has_finished = true;
    CHECK(pthread_cond_broadcast(&archiver->wake) == 0);
    archiver_unlock(archiver);
}

static void *run(void *data)
{
    struct archiver *archiver = data;

    thread_set_name("archive");
    thread_give_way();
    while (!archiver_is_canceled(archiver) && !atomic_load(&archiver->is_finishing)) {
        uint64_t ms;

        turn(archiver);
        if (archiver->options.on_turn != NULL) {
            archiver->options.on_turn(archiver->options.turn_data);
        }
        ms = rest_ms(archiver);
        archiver_lock(archiver);
        if (!archiver_is_canceled(archiver) && archiver->n_asked == archiver->asked &&
            !archiver->is_woken && !atomic_load(&archiver->is_finishing)) {
            archiver_wait_for(archiver, ms);
        }
        archiver_unlock(archiver);
    }
    if (!archiver_is_canceled(archiver)) {
        finish(archiver);
    }
    archiver_end_jobs(archiver);
    archiver_lift_journal_limit(archiver, false);
    return NULL;
}

/* --- Life, and what others ask --- */

static void fill_in_defaults(struct archiver_options *options)
{
    struct archiver_schedule *schedule = &options->schedule;
    struct retention_policy *retention = &options->retention;

    schedule->delta_ms = schedule->delta_ms == 0 ? DELTA_MS : schedule->delta_ms;
    schedule->full_ms = schedule->full_ms == 0 ? FULL_MS : schedule->full_ms;
    schedule->restore_ms = schedule->restore_ms == 0 ? RESTORE_MS : schedule->restore_ms;
    schedule->prune_ms = schedule->prune_ms == 0 ? PRUNE_MS : schedule->prune_ms;
    schedule->stand_in_ms = schedule->stand_in_ms == 0 ? STAND_IN_MS : schedule->stand_in_ms;
    schedule->verify_ms = schedule->verify_ms == 0 ? VERIFY_MS : schedule->verify_ms;
    schedule->merge_ms = schedule->merge_ms == 0 ? MERGE_RANGE_MS : schedule->merge_ms;
    schedule->mark_ms = schedule->mark_ms == 0 ? MARK_MS : schedule->mark_ms;
    if (retention->deltas_ms == 0 && retention->fulls_ms == 0) {
        uint64_t max_bytes = retention->max_bytes;

        *retention = retention_of_days(RETENTION_DAYS);
        retention->max_bytes = max_bytes;
    }
    if (options->large_bytes == 0) {
        options->large_bytes = usage_memory_limit_bytes("") / 2;
    }
    options->bytes_per_second =
        options->bytes_per_second == 0 ? LIMIT_TRANSFER_RATE : options->bytes_per_second;
}

static void release(struct archiver *archiver)
{
    archiver_give_up_merge(archiver);
    repository_close(archiver->repository);
    catalog_close(&archiver->catalog);
    CHECK(pthread_cond_destroy(&archiver->wake) == 0);
    CHECK(pthread_mutex_destroy(&archiver->mutex) == 0);
    free(archiver->url);
    free(archiver->node);
    free(archiver->program);
    free(archiver->work_directory);
    free(archiver->jobs.copy_directory);
    free(archiver);
}

/* It may take minutes until it is given up; who looks meanwhile is told. */
static void on_retry(void *data, uint64_t failing_ms, const struct error *error)
{
    struct archiver *archiver = data;

    if (failing_ms >= SHORT_MS) {
        archiver_lock(archiver);
        archiver->status.activity = ARCHIVER_FAILING;
        memcpy(archiver->status.error, error->text, sizeof archiver->status.error);
        archiver_unlock(archiver);
    }
}

static enum status start(struct archiver *archiver, struct error *error)
{
    const struct repository_options options = {.url = archiver->url,
                                               .data = archiver,
                                               .is_canceled = archiver_gives_up,
                                               .on_retry = on_retry};
    enum status status = repository_open(&options, &archiver->repository, error);

    if (status != STATUS_OK) {
        return status;
    }
    archiver->is_local = repository_is_local(archiver->repository);
    archiver->status.is_local = archiver->is_local;
    archiver->status.is_encrypted = archiver->options.keys != NULL;
    archiver->status.forecast =
        (struct archiver_forecast){.retention_ms = archiver->options.retention.deltas_ms,
                                   .retention_target_ms = archiver->options.retention.deltas_ms,
                                   .full_ms = archiver->options.schedule.full_ms,
                                   .restore_target_ms = archiver->options.restore_target_ms};
    archiver->status.retention.applied_ms = archiver->options.retention.deltas_ms;
    archiver_count_catalog(archiver);
    (void)snprintf(archiver->status.url, sizeof archiver->status.url, "%s",
                   repository_url(archiver->repository)); /* Cut, it still says which. */
    return thread_start(&archiver->thread, "archive", run, archiver, error);
}

enum status archiver_open(const struct archiver_options *options, struct archiver **archiver,
                          struct error *error)
{
    struct archiver *opened = memory_new_zeroed(1, sizeof *opened);
    char copy_name[32];
    enum status status;

    opened->options = *options;
    fill_in_defaults(&opened->options);
    opened->url = memory_copy_string(options->url);
    opened->node = memory_copy_string(options->node);
    opened->program = memory_copy_string(options->program);
    opened->work_directory = memory_copy_string(options->work_directory);
    (void)snprintf(copy_name, sizeof copy_name, "/verified-%u", options->number); /* Fits. */
    opened->jobs.copy_directory = files_join(options->work_directory, copy_name);
    opened->jobs.lock_fd = -1;
    opened->marks.settled_ms = archiver_later(clock_ms(), opened->options.schedule.mark_ms);
    opened->job_activity = ARCHIVER_IDLE;
    opened->random = (unsigned)clock_ms() ^ (unsigned)getpid();
    opened->full_early_ms =
        (uint64_t)rand_r(&opened->random) % (opened->options.schedule.full_ms / 10 + 1);
    opened->verify_due_ms =
        archiver_later(clock_ms(), opened->options.schedule.verify_ms < FIRST_VERIFY_MS ||
                                           opened->options.schedule.verify_ms == UINT64_MAX
                                       ? opened->options.schedule.verify_ms
                                       : FIRST_VERIFY_MS);
    CHECK(pthread_mutex_init(&opened->mutex, NULL) == 0);
    clock_condition_init(&opened->wake);
    status = start(opened, error);
    if (status != STATUS_OK) {
        release(opened);
        return status;
    }
    *archiver = opened;
    return STATUS_OK;
}

void archiver_begin_last_turn(struct archiver *archiver)
{
    atomic_store(&archiver->is_finishing, true);
    archiver_wake(archiver);
}

void archiver_await_last_turn(struct archiver *archiver, uint64_t end_ms)
{
    archiver_lock(archiver);
    while (!archiver->has_finished && clock_condition_wait(&archiver->wake, &archiver->mutex,
                                                           end_ms * 1000000)) {
    }
    if (!archiver->has_finished || archiver->last_turn.status != STATUS_OK) {
        log_warn("archive",
                 "stopping without the last incremental backup, so the archive may lack the newest "
                 "writes until a node archives again repository=%s: %s",
                 archiver->status.url,
                 archiver->has_finished ? archiver->last_turn.text : "it did not finish in time");
    }
    archiver_unlock(archiver);
}

void archiver_stop(struct archiver *archiver)
{
    archiver_lock(archiver);
    atomic_store(&archiver->is_closing, true);
    CHECK(pthread_cond_signal(&archiver->wake) == 0);
    archiver_unlock(archiver);
    CHECK(pthread_join(archiver->thread, NULL) == 0);
    archiver->is_stopped = true;
}

void archiver_close(struct archiver *archiver)
{
    if (archiver == NULL) {
        return;
    }
    if (!archiver->is_stopped) {
        archiver_stop(archiver);
    }
    release(archiver);
}

const char *archiver_url(const struct archiver *archiver)
{
    return archiver->url;
}

bool archiver_writes_to(const struct archiver *archiver, const char *directory)
{
    const char *path = repository_path(archiver->repository);
    struct stat own;
    struct stat other;

    return path != NULL && stat(path, &own) == 0 && stat(directory, &other) == 0 &&
           own.st_dev == other.st_dev && own.st_ino == other.st_ino;
}

uint64_t archiver_ask(struct archiver *archiver)
{
    uint64_t number;

    archiver_lock(archiver);
    number = ++archiver->n_asked;
    CHECK(pthread_cond_signal(&archiver->wake) == 0);
    archiver_unlock(archiver);
    return number;
}

void archiver_status(struct archiver *archiver, struct archiver_status *status)
{
    struct journal_statistics journal;

    journal_statistics(archiver->options.journal, &journal);
    archiver_lock(archiver);
    *status = archiver->status;
    if (archiver->job_activity != ARCHIVER_IDLE && status->activity != ARCHIVER_FAILING) {
        status->activity = archiver->job_activity;
    }
    archiver_tell_lag(archiver, &journal, status);
    archiver_unlock(archiver);
}

struct catalog_full *archiver_fulls(struct archiver *archiver, size_t *n)
{
    struct catalog_full *copy = NULL;

    archiver_lock(archiver);
    *n = archiver->catalog.n_fulls;
    if (*n > 0) {
        copy = memory_new(*n * sizeof *copy);
        memcpy(copy, archiver->catalog.fulls, *n * sizeof *copy);
    }
    archiver_unlock(archiver);
    return copy;
}

uint64_t archiver_needs_after(struct archiver *archiver)
{
    uint64_t index;

    archiver_lock(archiver);
    index = archiver_end_of_chain(archiver);
    archiver_unlock(archiver);
    return index;
}
