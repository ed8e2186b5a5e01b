/* Whether the chain in the repository is of the history that this cluster has. It is not if all of
 * its disks were set back to an earlier time, or if there is a copy of it, with the same UUID. Such
 * a cluster would wait without a word until it is behind the chain's end, or go on behind what is
 * not its own; either is told instead.
 *
 * Equal hashes at an index prove the same history. Different ones may also mean that one of the
 * two nodes was damaged, so then the entries decide. */
#include <inttypes.h>

#include "base/core/check.h"
#include "base/os/clock.h"
#include "base/os/log.h"
#include "storage/archive/archiver/archiver_private.h"
#include "storage/state/view.h"

/* Of deltas: nobody who archives is so far behind another one who did. */
#define AHEAD_INTERVALS 6

/* The step that includes @index, without its entry. A run of indexes does not change the state.
 * False: it is not known, or not yet. */
static bool find_step(struct journal *journal, uint64_t index, struct step *step)
{
    struct buffer steps = BUFFER_EMPTY;
    bool is_found = index > 0 && journal_read(journal, index - 1, 1, &steps, NULL) == STATUS_OK;

    if (is_found) {
        struct slice walk = buffer_slice(&steps);

        CHECK(step_take(&walk, step) == STATUS_OK); /* The journal has checked it. */
        step->entry = (struct slice){.size = 0};
    }
    buffer_close(&steps);
    return is_found;
}

enum status archiver_live_hash(struct archiver *archiver, uint64_t index, uint64_t hash[2],
                               struct error *error)
{
    enum status status = job_read_hash(archiver->options.store, hash, error);
    struct step step;

    if (find_step(archiver->options.journal, index, &step)) {
        memcpy(hash, step.hash, sizeof step.hash);
    }
    return status;
}

static enum status refuse_history(const struct archiver *archiver, uint64_t index,
                                  struct error *error)
{
    return error_set(error, STATUS_MISMATCH,
                     "\"%s\" in %s does not match this cluster: at log index %" PRIu64
                     " the states differ. The cluster was rolled back or cloned, and cannot "
                     "continue in this archive: archive to another repository",
                     archiver->base, archiver->status.url, index);
}

/* Follows the steps of a delta through this node's journal. */
struct journal_walk {
    struct archiver *archiver;
    struct buffer steps;
    struct slice rest; /* Of those. */
    struct step own;   /* The one that was taken last. */
};

/* Advance to the step that includes @index. False: the journal does not have it. */
static bool walk_to(struct journal_walk *walk, uint64_t index)
{
    while (walk->own.index < index) {
        if (walk->rest.size == 0) {
            buffer_clear(&walk->steps);
            if (journal_read(walk->archiver->options.journal, index - 1, DELTA_BYTES, &walk->steps,
                             NULL) != STATUS_OK) {
                return false;
            }
            walk->rest = buffer_slice(&walk->steps);
        }
        CHECK(step_take(&walk->rest, &walk->own) == STATUS_OK); /* The journal has checked it. */
    }
    return true;
}

/* Nodes divide runs without entries differently, and a run has the term of its last index. */
static enum status on_archived_step(void *data, const struct step *step, struct error *error)
{
    struct journal_walk *walk = data;
    const struct step *own = &walk->own;

    if (walk_to(walk, step->index) &&
        (own->time_ms != step->time_ms || !slice_equals(own->entry, step->entry) ||
         (own->index == step->index && own->term != step->term))) {
        return refuse_history(walk->archiver, step->index, error);
    }
    return STATUS_OK;
}

static enum status compare_entries(struct archiver *archiver, const char *name, struct error *error)
{
    struct journal_walk walk = {.archiver = archiver};
    struct delta_facts facts;
    enum status status = delta_read(archiver->repository, name, archiver->options.keys, &facts,
                                    on_archived_step, &walk, error);

    buffer_close(&walk.steps);
    return status;
}

/* The last full backup may come from the damaged node too. */
static void note_wrong_state(struct archiver *archiver, uint64_t index)
{
    if (archiver->wrong_state_index == index) {
        return;
    }
    archiver->wrong_state_index = index;
    chain_state_trust_full(&archiver->chain, false);
    log_warn("archive",
             "the archive has this cluster's entries, but another state hash or revision, so one "
             "of the nodes was damaged; continuing with a new full backup repository=%s "
             "index=%" PRIu64,
             archiver->status.url, index);
}

enum status archiver_check_history(struct archiver *archiver, const char *name,
                                   const struct delta_facts *facts, struct error *error)
{
    struct step step;
    enum status status;

    if (!find_step(archiver->options.journal, facts->last_index, &step)) {
        chain_state_note(&archiver->chain,
                         CHAIN_DOUBTED); /* This node may not have reached that index yet. */
        return STATUS_OK;
    }
    if (memcmp(step.hash, facts->last_hash, sizeof step.hash) == 0) {
        return STATUS_OK; /* The hash includes the revision. */
    }
    status = compare_entries(archiver, name, error);
    if (status == STATUS_CORRUPT && step.time_ms != facts->last_time_ms) {
        return refuse_history(archiver, facts->last_index, error);
    }
    if (status == STATUS_CORRUPT) {
        archiver_note_damage(archiver, facts->last_index, error->text);
        return STATUS_OK;
    }
    if (status == STATUS_OK) {
        note_wrong_state(archiver, facts->last_index);
    }
    return status;
}

/* The newest point in the repository, which a backup of any kind may have. It has no hash. */
static struct step newest_point(const struct archiver *archiver)
{
    const struct catalog *catalog = &archiver->catalog;
    const struct catalog_full *full = &archiver->status.last_full;

    if (full->index > catalog->last_index) {
        return (struct step){
            .index = full->index, .revision = full->revision, .time_ms = full->time_ms};
    }
    return (struct step){.index = catalog->last_index,
                         .revision = catalog->last_revision,
                         .time_ms = catalog->last_time_ms};
}

/* The journal ends before the state after a state transfer, and briefly after each entry. */
static enum status read_applied_index(struct store *store, uint64_t *index, struct error *error)
{
    struct view view = {.txn = NULL};
    enum status status = view_begin(store, &view, error);

    if (status == STATUS_OK) {
        *index = view.state->applied_index;
        view_end(&view);
    }
    view_close(&view);
    return status;
}

/* Not at once: another one may have archived what this node is just about to execute. */
static enum status refuse_when_ahead(struct archiver *archiver, uint64_t last_index,
                                     struct error *error)
{
    uint64_t now_ms = clock_ms();

    chain_state_note_ahead(&archiver->chain, true, now_ms);
    if (now_ms - archiver->chain.ahead_since_ms <
        AHEAD_INTERVALS * archiver->options.schedule.delta_ms) {
        return STATUS_OK;
    }
    return error_set(
        error, STATUS_MISMATCH,
        "\"%s\" in %s goes up to log index %" PRIu64 ", but this cluster is only at %" PRIu64
        ". The cluster was rolled back, and cannot continue in this archive: archive to another "
        "repository",
        archiver->base, archiver->status.url, catalog_highest_index(&archiver->catalog),
        last_index);
}

static enum status compare_end(struct archiver *archiver, const struct step *newest,
                               struct error *error)
{
    const struct catalog *catalog = &archiver->catalog;
    struct delta_facts facts;
    char name[NAMES_BYTES];
    struct step step;
    const bool is_known = find_step(archiver->options.journal, newest->index, &step);
    enum status status = STATUS_OK;

    /* A full backup has no entries, but the time of the last one identifies it. */
    if (is_known && step.time_ms != newest->time_ms) {
        return refuse_history(archiver, newest->index, error);
    }
    if (catalog->n_deltas > 0 && catalog->end_damage_index == 0) {
        names_delta(archiver->base, catalog->deltas[catalog->n_deltas - 1].first_index, name);
        status = delta_look(archiver->repository, name, archiver->options.keys, &facts, error);
        if (status == STATUS_OK) {
            status = archiver_check_history(archiver, name, &facts, error);
        }
    }
    if (status == STATUS_OK && is_known && step.revision != newest->revision) {
        note_wrong_state(archiver, newest->index);
    }
    return status;
}

enum status archiver_check_end(struct archiver *archiver, struct error *error)
{
    const struct step newest = newest_point(archiver);
    const uint64_t highest_index = catalog_highest_index(&archiver->catalog);
    struct journal_statistics journal;
    enum status status = STATUS_OK;

    journal_statistics(archiver->options.journal, &journal);
    if (journal.last_index < highest_index) {
        uint64_t applied_index = 0;

        chain_state_note(&archiver->chain, CHAIN_DOUBTED);
        status = read_applied_index(archiver->options.store, &applied_index, error);
        if (status == STATUS_OK && applied_index < highest_index) {
            return refuse_when_ahead(archiver, applied_index, error);
        }
    } else if (archiver->chain.history != CHAIN_OWN && newest.index > 0) {
        status = compare_end(archiver, &newest, error);
        chain_state_note(&archiver->chain, status == STATUS_OK ? CHAIN_MATCHED : CHAIN_DOUBTED);
    }
    chain_state_note_ahead(&archiver->chain, false, 0);
    return status;
}
