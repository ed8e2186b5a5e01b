/* Reads the log entries after a restored point, without executing them, and collects the changes
 * that the restore would undo (later.h).
 *
 * Like a replay, it turns to other objects and chains if an object is unusable. Entries that none
 * of them has are recorded as a gap, which a later run tries again: it may have the missing key. */
#include <stdlib.h>

#include "base/core/memory.h"
#include "storage/archive/restore/later.h"
#include "storage/archive/restore/restore_private.h"

#define SAVE_BYTES (256U << 20) /* An interrupted search loses about this many bytes. */

struct search {
    struct restore *restore;
    struct later *later;
    const char *path; /* Or NULL. */
    /* The entries up to @index are done, and those after @last_index are not wanted now. */
    uint64_t index;
    uint64_t last_index;
    bool is_retry; /* They are a gap of an earlier run. */
    uint64_t bytes;
    uint64_t saved_bytes;
};

static struct later_point point_of(const struct step *step)
{
    return (struct later_point){step->index, step->time_ms, {step->hash[0], step->hash[1]}};
}

/* --- Log entries --- */

static enum status on_step(void *data, const struct step *step, struct error *error)
{
    struct search *search = data;
    struct later *later = search->later;
    enum status status;

    if (step->index <= search->index) {
        return STATUS_OK;
    }
    if (search->index >= search->last_index) {
        return error_set(error, STATUS_END, "the step was searched before");
    }
    status = step->entry.size == 0 ? STATUS_OK
                                   : later_add_entry(later, step->entry, step->time_ms, error);
    if (status == STATUS_UNSUPPORTED) {
        later_add_gap(later, step->index, step->index); /* A newer version wrote the entry. */
    } else if (status != STATUS_OK) {
        return status;
    }
    search->index = step->index;
    search->bytes += step->entry.size;
    if (step->index > later->read.index) {
        later->read = point_of(step);
    }
    return STATUS_OK;
}

/* --- Objects and chains --- */

static enum status save(struct search *search, struct error *error)
{
    search->saved_bytes = search->bytes;
    return search->path == NULL ? STATUS_OK : later_save(search->later, search->path, error);
}

static void stop_reading_ahead(struct restore *restore)
{
    repository_close(restore->attempt.ahead);
    restore->attempt.ahead = NULL;
}

static enum status read_object(struct search *search, const struct chain_object *object,
                               struct error *error)
{
    struct restore *restore = search->restore;
    struct delta_facts facts;
    enum status status = delta_read(restore->attempt.ahead, object->name, restore->options.keys,
                                    &facts, on_step, search, error);

    restore_tell(restore, RESTORE_SEARCH, search->bytes, 0);
    if (chain_walk_skips(status)) {
        restore_note_damage(restore, error->text, true);
        stop_reading_ahead(restore);
    } else if (status != STATUS_OK && status != STATUS_END) {
        return status;
    }
    status = restore_work(restore, 0, error);
    /* During a retry, the list of gaps is incomplete. */
    return status == STATUS_OK && !search->is_retry &&
                   search->bytes - search->saved_bytes >= SAVE_BYTES
               ? save(search, error)
               : status;
}

static enum status read_chain(struct search *search, struct chain_walk *walk, struct error *error)
{
    struct restore *restore = search->restore;
    struct chain_object object;
    enum status status = STATUS_OK;

    while (status == STATUS_OK && search->index < search->last_index) {
        if (restore->attempt.ahead == NULL) {
            status = restore_read_ahead(restore, NULL, walk, search->index, error);
        }
        if (status != STATUS_OK || !chain_walk_next(walk, search->index, &object)) {
            break;
        }
        status = read_object(search, &object, error);
    }
    stop_reading_ahead(restore);
    return status;
}

/* Return the lowest index after @index at which an object begins, or UINT64_MAX. */
static uint64_t find_next_object(const struct restore *restore, uint64_t index)
{
    uint64_t next = UINT64_MAX;

    for (size_t i = 0; i < restore->n_chains; i++) {
        const struct catalog *catalog = &restore->chains[i].catalog;

        for (size_t k = 0; k < catalog->n_deltas + catalog->n_merged; k++) {
            const uint64_t first = k < catalog->n_deltas
                                       ? catalog->deltas[k].first_index
                                       : catalog->merged[k - catalog->n_deltas].first_index;

            next = first > index && first < next ? first : next;
        }
    }
    return next;
}

static void skip_gap(struct search *search)
{
    const uint64_t next = find_next_object(search->restore, search->index + 1);
    const uint64_t last =
        next != UINT64_MAX && next <= search->last_index ? next - 1 : search->last_index;

    later_add_gap(search->later, search->index + 1, last);
    search->index = last;
}

/* Search the entries after @index, up to @last_index. */
static enum status read_range(struct search *search, uint64_t index, uint64_t last_index,
                              struct error *error)
{
    const struct restore *restore = search->restore;
    struct chain_walk *walks = memory_new_zeroed(restore->n_chains, sizeof *walks);
    enum status status = STATUS_OK;

    for (size_t i = 0; i < restore->n_chains; i++) {
        walks[i] = chain_walk_open(&restore->chains[i].catalog, restore->chains[i].base);
    }
    search->index = index;
    search->last_index = last_index;
    while (status == STATUS_OK && search->index < last_index) {
        const uint64_t before = search->index;

        for (size_t i = 0; i < restore->n_chains && status == STATUS_OK; i++) {
            status = read_chain(search, &walks[i], error);
        }
        if (status == STATUS_OK && search->index == before) {
            skip_gap(search);
        }
    }
    for (size_t i = 0; i < restore->n_chains; i++) {
        chain_walk_close(&walks[i]);
    }
    free(walks);
    return status;
}

/* --- Continuing an earlier search --- */

static enum status on_step_at(void *data, const struct step *step, struct error *error)
{
    struct later_point *point = data;
    const uint64_t index = point->index;

    if (step->index < index) {
        return STATUS_OK;
    }
    *point = point_of(step);
    point->index = index; /* A step without an entry may cover several indexes. */
    return error_set(error, STATUS_END, "the step was found");
}

/* Set *@has_it if @object has @point. Its header suffices if it ends there, as it usually does. */
static enum status object_has(const struct restore *restore, const struct chain_object *object,
                              const struct later_point *point, bool *has_it, struct error *error)
{
    const struct master_keys *keys = restore->options.keys;
    struct later_point found = {.index = point->index};
    struct delta_facts facts;
    enum status status = delta_look(restore->repository, object->name, keys, &facts, error);

    if (status == STATUS_OK && facts.last_index == point->index) {
        found.time_ms = facts.last_time_ms;
        memcpy(found.hash, facts.last_hash, sizeof found.hash);
    } else if (status == STATUS_OK) {
        status =
            delta_read(restore->repository, object->name, keys, &facts, on_step_at, &found, error);
    }
    *has_it = later_is_same_point(&found, point);
    return status == STATUS_END || chain_walk_skips(status) ? STATUS_OK : status;
}

static enum status archive_has(const struct restore *restore, const struct later_point *point,
                               bool *has_it, struct error *error)
{
    enum status status = STATUS_OK;

    *has_it = false;
    for (size_t i = 0; i < restore->n_chains; i++) {
        const struct chain_reader *chain = &restore->chains[i];
        struct chain_walk walk = chain_walk_open(&chain->catalog, chain->base);
        struct chain_object object;

        while (status == STATUS_OK && !*has_it &&
               chain_walk_next(&walk, point->index - 1, &object)) {
            status = object_has(restore, &object, point, has_it, error);
        }
        chain_walk_close(&walk);
    }
    return status;
}

/* Take over an earlier run's search, if the archive still has the history that it read. */
static enum status load(struct search *search, struct error *error)
{
    struct later *later = search->later;
    bool is_valid = false;
    enum status status = later_load(later, search->path, error);

    if (status == STATUS_OK && later->read.index > later->restored.index) {
        status = archive_has(search->restore, &later->read, &is_valid, error);
    }
    if (!is_valid) {
        later_close(later);
        later->read = later->restored;
    }
    return status;
}

static enum status retry_gaps(struct search *search, struct error *error)
{
    struct later *later = search->later;
    struct later_gap *gaps = later->gaps;
    const size_t n = later->n_gaps;
    const uint64_t read_index = later->read.index;
    enum status status = STATUS_OK;

    later->gaps = NULL;
    later->n_gaps = 0;
    search->is_retry = true;
    for (size_t i = 0; i < n && status == STATUS_OK; i++) {
        const uint64_t last = gaps[i].last_index < read_index ? gaps[i].last_index : read_index;

        status = read_range(search, gaps[i].first_index - 1, last, error);
    }
    search->is_retry = false;
    free(gaps);
    return status;
}

/* --- The search --- */

enum status restore_search(struct restore *restore, const char *path, struct later *later,
                           struct error *error)
{
    struct search search = {.restore = restore, .later = later, .path = path};
    const uint64_t end = restore->damaged_end == NULL ? restore->facts.end_index : UINT64_MAX;
    enum status status = path == NULL ? STATUS_OK : load(&search, error);

    later->url = repository_url(restore->repository);
    if (status == STATUS_OK) {
        status = retry_gaps(&search, error);
    }
    if (status == STATUS_OK) {
        status = read_range(&search, later->read.index, end, error);
    }
    if (status == STATUS_OK && search.bytes > search.saved_bytes) {
        status = save(&search, error);
    }
    later->url = NULL;
    return status;
}
