/* Runs a restore: tries each starting point (usually a full backup) in turn, until the replay from
 * one of them reaches the requested point. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/core/memory.h"
#include "base/os/files.h"
#include "base/text/timestamp.h"
#include "storage/archive/backup/repository_open.h"
#include "storage/archive/restore/restore_private.h"
#include "storage/kv/flush/paced_writes.h"

enum status restore_open(const struct restore_options *options, struct restore **restore,
                         struct error *error)
{
    const struct repository_options repository = {
        .url = options->url,
        .data = options->data,
        .is_canceled = options->is_canceled,
        .patience_ms = options->patience_ms,
        .on_retry = options->on_retry,
        .reads_gently = options->is_gentle,
    };
    struct restore *opened = memory_new_zeroed(1, sizeof *opened);
    enum status status;

    opened->options = *options;
    if (opened->options.to_index == 0) {
        opened->options.to_index = UINT64_MAX;
    }
    if (opened->options.n_threads == 0) {
        opened->options.n_threads = RESTORE_THREADS;
    }
    status = repository_open(&repository, &opened->repository, error);
    if (status == STATUS_OK) {
        status = restore_plan(opened, error);
    }
    if (status != STATUS_OK) {
        restore_close(opened);
        return status;
    }
    *restore = opened;
    return STATUS_OK;
}

void restore_close(struct restore *restore)
{
    if (restore == NULL) {
        return;
    }
    for (size_t i = 0; i < restore->n_chains; i++) {
        catalog_close(&restore->chains[i].catalog);
    }
    free(restore->chains);
    free(restore->starts);
    repository_close(restore->repository);
    free(restore);
}

const struct restore_facts *restore_facts(const struct restore *restore)
{
    return &restore->facts;
}

/* --- Progress and error reports --- */

void restore_tell(struct restore *restore, enum restore_phase phase, uint64_t bytes,
                  uint64_t of_bytes)
{
    if (restore->options.on_progress != NULL) {
        restore->options.on_progress(restore->options.data, phase, bytes, of_bytes);
    }
}

enum status restore_work(struct restore *restore, uint64_t bytes, struct error *error)
{
    const struct restore_options *options = &restore->options;

    if (options->is_canceled != NULL && options->is_canceled(options->data)) {
        return error_set(error, STATUS_CANCELED, "the restore was interrupted");
    }
    return options->on_work == NULL ? STATUS_OK : options->on_work(options->data, bytes, error);
}

void restore_note_damage(struct restore *restore, const char *why, bool is_merged)
{
    if (is_merged) {
        restore->facts.damaged++;
    } else {
        restore->facts.bypassed++;
    }
    if (restore->options.on_damage != NULL) {
        restore->options.on_damage(restore->options.data, why);
    }
}

/* Report the incomplete or damaged full backups that would have been better starting points than
 * @start. They were never tried, so nothing else reports them. */
static void report_broken_fulls(struct restore *restore, const struct restore_start *start)
{
    const struct catalog *catalog = &start->chain->catalog;
    char why[ERROR_MAX_TEXT];

    for (size_t i = 0; i < catalog->n_fulls; i++) {
        const struct catalog_full *full = &catalog->fulls[i];

        if (!full->is_whole && full->index > start->index && full->index <= restore->facts.index) {
            catalog_describe_broken(catalog, full, why);
            restore_note_damage(restore, why, false);
        }
    }
}

enum status restore_explain(const struct restore *restore, const struct error *cause,
                            struct error *error)
{
    const struct error first = *cause;
    char time_text[TIMESTAMP_BYTES];

    if (restore->reachable.index == 0) {
        *error = first;
        return first.status;
    }
    timestamp_format(restore->reachable.time_ms, time_text);
    return error_set(error, first.status,
                     "%.300s. The last point that can be reached is revision %" PRIu64
                     ", %s; to restore it, use --to-revision",
                     error_quote(&first), restore->reachable.revision, time_text);
}

/* --- Attempts --- */

static void on_store_damage(void *data, const char *what)
{
    struct restore *restore = data;

    (void)what; /* Not needed: the store call that found the damage returns an error. */
    restore->facts.is_copy_damaged = true;
}

static enum replay_source source_of(const struct restore_options *options)
{
    if (options->is_alone) {
        return REPLAY_ARCHIVE_ALONE;
    }
    return options->is_gentle ? REPLAY_ARCHIVE_GENTLE : REPLAY_ARCHIVE;
}

enum status restore_open_state(struct restore *restore, const char *directory, struct error *error)
{
    const struct store_options options = {.directory = directory,
                                          .is_temporary = restore->options.is_temporary,
                                          .on_damage = on_store_damage,
                                          .data = restore};
    struct restore_attempt *attempt = &restore->attempt;
    struct restore_facts *facts = &restore->facts;
    struct machine_position position;
    enum status status = store_open(&options, &attempt->store, error);

    if (status == STATUS_OK) {
        status = machine_position(attempt->store, &position, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    facts->index = position.applied_index;
    facts->term = position.applied_term;
    facts->revision = position.revision;
    facts->time_ms = position.time_ms;
    memcpy(facts->hash, position.hash, sizeof facts->hash);
    facts->steps = 0;
    facts->mismatches = 0;
    facts->is_stuck = false;
    attempt->last_match = (struct restore_point){facts->index, facts->revision, facts->time_ms};
    status = replay_open(attempt->store, source_of(&restore->options), &attempt->replay, error);
    return status == STATUS_OK && restore->options.appends
               ? replay_append(attempt->replay, restore->options.spare_bytes, error)
               : status;
}

void restore_end_attempt(struct restore *restore)
{
    struct restore_attempt *attempt = &restore->attempt;

    replay_close(attempt->replay);
    store_close(attempt->store);
    repository_close(attempt->ahead);
    *attempt = (struct restore_attempt){.chain = NULL};
}

/* Restore from @start. Sets *@may_retry if the failure is specific to this starting point or to
 * the log entries after it, so that another starting point may succeed. */
static enum status run_from(struct restore *restore, const struct restore_start *start,
                            const char *directory, bool *may_retry, struct error *error)
{
    const struct restore_options *options = &restore->options;
    enum status status;

    restore->attempt.chain = start->chain;
    if (options->is_gentle) {
        paced_writes_begin_job();
    }
    status = restore_load_start(restore, start, directory, error);
    paced_writes_end();
    *may_retry = chain_walk_skips(status);
    if (status == STATUS_OK && options->on_loaded != NULL) {
        status = options->on_loaded(options->loaded_data, directory, error);
    }
    if (status == STATUS_OK) {
        status = restore_replay(restore, error);
        *may_retry = restore->facts.is_stuck || restore->attempt.blames_start;
    }
    restore_end_attempt(restore);
    return status;
}

/* Return the first usable starting point from position @i on. Those at or before the index where a
 * replay got stuck are skipped, because they would get stuck there too. */
static size_t find_start(const struct restore *restore, size_t i)
{
    while (i < restore->n_starts && restore->reachable.index != 0 &&
           restore->starts[i].index <= restore->reachable.index) {
        i++;
    }
    return i;
}

bool restore_has_later_start(const struct restore *restore)
{
    return find_start(restore, 0) < restore->n_starts;
}

enum status restore_run(struct restore *restore, const char *directory, struct error *error)
{
    size_t i = find_start(restore, 0);

    while (i < restore->n_starts) {
        bool may_retry = false;
        enum status status = run_from(restore, &restore->starts[i], directory, &may_retry, error);

        if (status == STATUS_OK) {
            report_broken_fulls(restore, &restore->starts[i]);
        }
        if (status == STATUS_OK || !may_retry) {
            return status;
        }
        if (restore->failure.status == STATUS_OK) {
            restore->failure = *error;
        }
        i = find_start(restore, i + 1);
        if (i < restore->n_starts) {
            restore_note_damage(restore, error->text, false);
            status = files_remove_directory(directory, error);
            if (status != STATUS_OK) {
                return status;
            }
        }
    }
    return restore->failure.status == STATUS_OK
               ? restore_refuse_target(restore, error)
               : restore_explain(restore, &restore->failure, error);
}
