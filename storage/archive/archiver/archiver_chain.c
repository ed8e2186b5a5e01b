/* The chain: what is in it, and how it goes on with deltas and fulls. */
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "base/os/log.h"
#include "base/core/memory.h"
#include "storage/archive/archiver/archiver_private.h"
#include "storage/archive/backup/catalog_tail.h"
#include "storage/archive/backup/full.h"
#include "storage/archive/archiver/full_due.h"

/* --- The catalog --- */

/* Up to where the chain goes: the next delta comes behind that. A full may be further, while what
 * led to it is still to come: it takes part in that only where there is a gap. */
uint64_t archiver_end_of_chain(const struct archiver *archiver)
{
    uint64_t index = archiver->catalog.last_index;

    return index > archiver->full_index ? index : archiver->full_index;
}

bool archiver_has_full(const struct archiver *archiver)
{
    return archiver->status.last_full.directory[0] != '\0';
}

/* What a restore can begin with; NULL: nothing. */
static const struct catalog_full *newest_whole(const struct catalog *catalog)
{
    for (size_t i = catalog->n_fulls; i > 0; i--) {
        if (catalog->fulls[i - 1].is_whole) {
            return &catalog->fulls[i - 1];
        }
    }
    return NULL;
}

/* With the lock held. */
void archiver_count_catalog(struct archiver *archiver)
{
    struct archiver_status *status = &archiver->status;
    const struct catalog *catalog = &archiver->catalog;
    const struct catalog_full *newest = newest_whole(catalog);
    const size_t kept = catalog_newest_verified(catalog);
    size_t i = catalog_last_verified(catalog);

    status->index = archiver_end_of_chain(archiver);
    status->revision = catalog->last_revision;
    status->time_ms = catalog->last_time_ms;
    status->fulls = catalog->n_fulls;
    status->deltas = catalog->n_deltas;
    status->merged = catalog->n_merged;
    status->bytes = catalog->bytes;
    status->last_full = newest == NULL ? (struct catalog_full){.index = 0} : *newest;
    archiver->restore = forecast_restore(catalog, archiver->replay_bytes, archiver->is_large);
    status->restore_ms = archiver->restore.import_ms + archiver->restore.replay_ms;
    status->forgets_after_ms =
        archiver_expiry_ms(archiver, archiver->marks.kept_ms) + archiver->options.schedule.prune_ms;
    status->is_overdue = kept + 1 < catalog->n_fulls &&
                         archiver_later(catalog->fulls[kept].time_ms, status->forgets_after_ms) <
                             retention_last_time_ms(catalog);
    if (i < catalog->n_fulls) {
        status->verified_ms = catalog->fulls[i].verified.when_ms;
        status->verified_revision = catalog->fulls[i].verified.revision;
        status->verify_took_ms = catalog->fulls[i].verified.took_ms;
    }
}

/* The lag behind deltas that end at @last_index. */
static void find_lag_from(const struct archiver *archiver, uint64_t last_index,
                          struct archiver_lag *lag)
{
    uint64_t index = last_index > archiver->full_index ? last_index : archiver->full_index;

    archiver_find_lag(archiver, index,
                      index == archiver_end_of_chain(archiver) ? archiver->lag.since_ms : 0, lag);
}

bool archiver_journal_continues(const struct archiver *archiver, uint64_t index)
{
    struct buffer steps = BUFFER_EMPTY;
    const enum status status = journal_read(archiver->options.journal, index, 1, &steps, NULL);

    buffer_close(&steps);
    return status == STATUS_OK || status == STATUS_END;
}

/* A journal that ends before @index, as after a state transfer, may never get the next steps. */
static bool can_start_at(const struct archiver *archiver, uint64_t index)
{
    struct journal_statistics journal;

    journal_statistics(archiver->options.journal, &journal);
    return journal.last_index >= index && archiver_journal_continues(archiver, index);
}

/* A catalog without deltas ends at its newest full, so the steps between two fulls would never be
 * archived. Instead, a running writer continues from where it was, and any other node from the
 * oldest full that its journal continues. */
static void keep_end(const struct archiver *archiver, struct catalog *loaded)
{
    const struct catalog *known = &archiver->catalog;
    const bool is_writing = archiver->known_index != 0;

    if (archiver->chain.has_gap || loaded->n_deltas + loaded->n_merged > 0 ||
        (is_writing && known->n_deltas > 0)) {
        return;
    }
    for (size_t i = 0; i < loaded->n_fulls && loaded->fulls[i].index < loaded->last_index; i++) {
        const struct catalog_full *full = &loaded->fulls[i];

        if (full->is_whole &&
            (is_writing ? full->index == known->last_index : can_start_at(archiver, full->index))) {
            loaded->last_index = full->index;
            loaded->last_revision = full->revision;
            loaded->last_time_ms = full->time_ms;
            return;
        }
    }
}

enum status archiver_load_catalog(struct archiver *archiver, struct error *error)
{
    const struct catalog_full last_full = archiver->status.last_full;
    const struct catalog_full *newest;
    struct archiver_lag lag;
    struct catalog catalog;
    /* A directory is walked completely for every listing, so skipping would take longer there. */
    const struct catalog *known =
        repository_path(archiver->repository) == NULL ? &archiver->catalog : NULL;
    enum status status = catalog_reload(archiver->repository, archiver->base,
                                        archiver->options.keys, known, &catalog, error);

    if (status != STATUS_OK) {
        return status;
    }
    if (catalog.n_damaged > 0) {
        log_warn("archive", "full backups are damaged repository=%s number=%zu: %s",
                 archiver->status.url, catalog.n_damaged, catalog.damage);
    }
    keep_end(archiver, &catalog);
    newest = newest_whole(&catalog);
    archiver->replay_bytes =
        forecast_replay_bytes(&catalog, newest == NULL ? 0 : newest->index, UINT64_MAX);
    if (newest == NULL || newest->index < archiver->full_index) {
        archiver->full_index = 0; /* It is gone. */
    }
    find_lag_from(archiver, catalog.last_index, &lag);
    archiver_lock(archiver);
    catalog_close(&archiver->catalog);
    archiver->catalog = catalog;
    archiver->lag = lag;
    archiver_count_catalog(archiver);
    archiver_unlock(archiver);
    chain_state_note(&archiver->chain, CHAIN_LOADED);
    archiver_note_losses(archiver, &last_full);
    archiver_note_retention(archiver);
    return STATUS_OK;
}

/* The forecast of a restore stays as it is: it would lack the newer full backups. */
enum status archiver_follow_end(struct archiver *archiver, struct error *error)
{
    struct catalog_tail tail;
    struct archiver_lag lag;
    const enum status status =
        catalog_tail_load(archiver->repository, archiver->base, archiver->options.keys,
                          &archiver->catalog, &tail, error);

    if (status != STATUS_OK) {
        return status;
    }
    find_lag_from(archiver, tail.last.last_index, &lag);
    archiver_lock(archiver);
    catalog_tail_append(&archiver->catalog, &tail);
    archiver->lag = lag;
    archiver_count_catalog(archiver);
    archiver_unlock(archiver);
    archiver_note_retention(archiver);
    return STATUS_OK;
}

/* A delta is in the chain, behind its end. */
static void add_delta(struct archiver *archiver, const struct delta_facts *facts, uint64_t bytes)
{
    struct catalog *catalog = &archiver->catalog;
    struct archiver_lag lag;

    find_lag_from(archiver, facts->last_index, &lag);
    archiver_lock(archiver);
    archiver->lag = lag;
    catalog->deltas =
        memory_resize(catalog->deltas, (catalog->n_deltas + 1) * sizeof *catalog->deltas);
    if (catalog->n_deltas > 0) {
        catalog->deltas[catalog->n_deltas - 1].last_index = facts->first_index - 1;
    }
    catalog->deltas[catalog->n_deltas++] = (struct catalog_delta){
        .first_index = facts->first_index, .last_index = UINT64_MAX, .bytes = bytes};
    catalog->bytes += bytes;
    catalog->end_damage[0] = '\0';
    catalog->end_damage_index = 0;
    catalog->last_index = facts->last_index;
    catalog->last_revision = facts->last_revision;
    catalog->last_time_ms = facts->last_time_ms;
    archiver->replay_bytes += facts->content_bytes;
    archiver_count_catalog(archiver);
    archiver_unlock(archiver);
    archiver->known_index = archiver_end_of_chain(archiver);
}

/* --- Deltas --- */

/* The name was taken: by an archiver before this one, or by this one, when no answer came. */
static enum status go_behind(struct archiver *archiver, uint64_t first_index, struct error *error)
{
    struct delta_facts facts;
    char name[NAMES_BYTES];
    enum status status;

    names_delta(archiver->base, first_index, name);
    status = delta_look(archiver->repository, name, archiver->options.keys, &facts, error);
    if (status == STATUS_OK) {
        status = archiver_check_history(archiver, name, &facts, error);
    }
    if (status == STATUS_OK) {
        archiver_lock(archiver);
        archiver->status.fenced++;
        archiver_unlock(archiver);
        add_delta(archiver, &facts, 0);
    }
    return status;
}

/* What this delta continues is gone, since shortly before. It must not stay behind a hole; if it is
 * held, a full closes that. */
static enum status take_back(struct archiver *archiver, const char *name,
                             const struct delta_facts *facts, uint64_t bytes, struct error *error)
{
    enum status status = repository_remove(archiver->repository, name, error);

    if (status == STATUS_OK) {
        return archiver_load_catalog(archiver, error);
    }
    if (status != STATUS_PERMISSION) {
        return status;
    }
    log_warn("archive",
             "there is a gap in the archive repository=%s before={before_index}%" PRIu64
             ": the repository has lost its newest backups, and {error.message}%s",
             archiver->status.url, facts->first_index, error->text);
    add_delta(archiver, facts, bytes);
    archiver_lock(archiver);
    archiver->status.losses++;
    archiver->status.gaps++;
    archiver_unlock(archiver);
    chain_state_note_hole(&archiver->chain, facts->first_index - 1);
    return STATUS_OK;
}

static enum status put_delta(struct archiver *archiver, struct slice steps, struct error *error)
{
    struct delta_facts facts;
    char name[NAMES_BYTES];
    char before[NAMES_BYTES];
    uint64_t bytes = 0;
    enum status status;
    int fd;

    delta_describe(steps, &facts);
    status = archiver_want_room_for_delta(archiver, facts.content_bytes, error);
    if (status == STATUS_OK) {
        status = full_work_file(archiver->work_directory, &fd, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    names_delta(archiver->base, facts.first_index, name);
    archiver_newest_object(archiver, before);
    status = delta_create(archiver->repository, name, archiver->options.keys, &facts, steps, fd,
                          &bytes, error);
    (void)close(fd); /* It is gone now. */
    if (status == STATUS_EXISTS) {
        return go_behind(archiver, facts.first_index, error);
    }
    if (status == STATUS_OK) {
        status = archiver_find_object(archiver, before, error);
        if (status == STATUS_NOT_FOUND) {
            return take_back(archiver, name, &facts, bytes, error);
        }
        if (status == STATUS_CORRUPT) {
            archiver_note_damage(archiver, facts.first_index - 1, error->text);
            status = STATUS_OK;
        }
    }
    if (status == STATUS_OK) {
        archiver_lock(archiver);
        archiver->status.made_deltas++;
        archiver->status.made_bytes += bytes;
        archiver_unlock(archiver);
        add_delta(archiver, &facts, bytes);
    }
    return status;
}

static bool on_other_delta(void *data, const struct repository_object *object)
{
    uint64_t *first_index = data;
    struct names_parsed parsed;

    if (!names_parse(object->name, &parsed) || parsed.kind != NAMES_DELTA) {
        return true;
    }
    *first_index = parsed.index;
    return false;
}

/* Where the first delta begins that is listed after those in the catalog; UINT64_MAX: none is. */
static enum status find_other_delta(struct archiver *archiver, uint64_t *first_index,
                                    struct error *error)
{
    const struct catalog *catalog = &archiver->catalog;
    const size_t n = catalog->n_deltas;
    char prefix[NAMES_BYTES];
    char after[NAMES_BYTES];

    *first_index = UINT64_MAX;
    if (archiver->is_local) {
        return STATUS_OK;
    }
    names_delta_directory(archiver->base, prefix);
    names_delta(archiver->base, n == 0 ? 0 : catalog->deltas[n - 1].first_index, after);
    return repository_list(archiver->repository, prefix, after, on_other_delta, first_index, error);
}

/* Move the chain's end to the end of the delta that begins last. */
static enum status follow_other_delta(struct archiver *archiver, struct error *error)
{
    enum status status;

    archiver->known_index = 0; /* The chain's end may move back, but nothing was lost. */
    status = archiver_load_catalog(archiver, error);
    chain_state_note(&archiver->chain, CHAIN_DOUBTED);
    return status == STATUS_OK ? archiver_check_end(archiver, error) : status;
}

/* Two archivers that start from different fulls give their deltas different names, so neither finds
 * a name taken. That can happen in a new chain, and after a gap in one node's journal. Readers
 * assume that a delta ends where the next one begins (catalog_order.c), so the chain must continue
 * after the one that begins last. The @steps before that one are still written. */
static enum status extend_chain(struct archiver *archiver, struct slice steps, struct error *error)
{
    const uint64_t next_index = archiver_end_of_chain(archiver) + 1;
    uint64_t other_index;
    enum status status = find_other_delta(archiver, &other_index, error);

    if (status == STATUS_OK && other_index >= next_index) {
        status = put_delta(archiver, steps, error);
    }
    if (status == STATUS_OK && other_index != next_index &&
        other_index <= archiver_end_of_chain(archiver)) {
        status = follow_other_delta(archiver, error);
    }
    return status;
}

/* One delta of what the journal has. STATUS_END: nothing waits. STATUS_NOT_FOUND: there is a gap.
 */
enum status archiver_make_delta(struct archiver *archiver, struct error *error)
{
    struct buffer steps = BUFFER_EMPTY;
    const uint64_t end_index = archiver_end_of_chain(archiver);
    enum status status;

    if (archiver->catalog.end_damage_index > end_index) { /* It has the next name. */
        return error_set(error, STATUS_NOT_FOUND, "%s", archiver->catalog.end_damage);
    }
    status = journal_read(archiver->options.journal, end_index, DELTA_BYTES, &steps, error);
    if (status == STATUS_OK) {
        archiver_set_activity(archiver, ARCHIVER_DELTA);
        status = extend_chain(archiver, buffer_slice(&steps), error);
        if (status == STATUS_NOT_FOUND) { /* The bucket, not the entries. */
            status = STATUS_IO;
        }
    }
    buffer_close(&steps);
    return status;
}

/* --- Fulls --- */

enum status archiver_spend(struct archiver *archiver, uint64_t bytes, struct error *error)
{
    pace_spend(&archiver->pace, bytes);
    (void)archiver_gives_up(archiver); /* It is asked below, too. */
    archiver_lock(archiver);
    while (!archiver_is_canceled(archiver) && !pace_allows(&archiver->pace, clock_ms())) {
        archiver_wait_for(archiver, pace_wait_ms(&archiver->pace));
    }
    archiver_unlock(archiver);
    return archiver_is_canceled(archiver)
               ? error_set(error, STATUS_CANCELED, "the node is shutting down")
               : STATUS_OK;
}

uint64_t archiver_time_ms(const struct archiver *archiver)
{
    const struct archiver_options *options = &archiver->options;
    const uint64_t time_ms = options->time_ms == NULL ? 0 : options->time_ms(options->data);

    return time_ms > archiver->catalog.last_time_ms ? time_ms : archiver->catalog.last_time_ms;
}

/* A backup of release 0.5.0 has the time of a wall clock, which may have been far ahead. */
uint64_t archiver_age_ms(const struct archiver *archiver, uint64_t then_ms)
{
    const uint64_t now_ms = archiver_time_ms(archiver);

    return now_ms > then_ms ? now_ms - then_ms : then_ms - now_ms;
}

bool archiver_full_is_due(const struct archiver *archiver)
{
    const struct catalog_full *last = &archiver->status.last_full;
    const struct full_costs costs = {
        .age_ms = archiver_age_ms(archiver, last->created_ms) + archiver->full_early_ms,
        .making_ms = last->content_bytes * 1000 / archiver->options.bytes_per_second +
                     (archiver->is_large ? archiver->restore.import_ms : 0),
        .import_ms = archiver->restore.import_ms,
        .replay_ms = archiver->restore.replay_ms,
    };

    return full_is_due(&archiver->options.schedule, &costs);
}

bool archiver_full_is_overdue(const struct archiver *archiver)
{
    return archiver_age_ms(archiver, archiver->status.last_full.created_ms) >=
           archiver->options.schedule.full_ms;
}
