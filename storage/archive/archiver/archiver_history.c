/* Whether the chain in the repository is of the history that this cluster has. It is not if all of
 * its disks were set back to an earlier time, or if there is a copy of it, with the same UUID. Such
 * a cluster would wait without a word until it is behind the chain's end, or go on behind what is
 * not its own; either is told instead.
 *
 * States that executed the same log are equal at equal indexes, so their hashes tell. */
#include <inttypes.h>

#include "base/core/check.h"
#include "base/os/clock.h"
#include "storage/archive/archiver/archiver_private.h"

/* Of deltas: nobody who archives is so far behind another one who did. */
#define AHEAD_INTERVALS 6

/* The hash that the state had here at @index. False: that is not known, or not yet. */
static bool find_hash(struct journal *journal, uint64_t index, uint64_t hash[2])
{
    struct buffer steps = BUFFER_EMPTY;
    struct slice walk;
    struct step step = {.index = 0};

    if (journal_read(journal, index - 1, 1, &steps, NULL) == STATUS_OK) {
        walk = buffer_slice(&steps);
        CHECK(step_take(&walk, &step) == STATUS_OK); /* The journal has checked it. */
        hash[0] = step.hash[0];
        hash[1] = step.hash[1];
    }
    buffer_close(&steps);
    return step.index == index;
}

enum status archiver_live_hash(struct archiver *archiver, uint64_t index, uint64_t hash[2],
                               struct error *error)
{
    enum status status = job_read_hash(archiver->options.store, hash, error);
    uint64_t recorded[2];

    if (find_hash(archiver->options.journal, index, recorded)) {
        memcpy(hash, recorded, sizeof recorded);
    }
    return status;
}

enum status archiver_check_history(struct archiver *archiver, const struct delta_facts *facts,
                                   struct error *error)
{
    uint64_t hash[2] = {0, 0};

    if (facts->last_index == 0 || !find_hash(archiver->options.journal, facts->last_index, hash) ||
        (hash[0] == facts->last_hash[0] && hash[1] == facts->last_hash[1])) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_MISMATCH,
                     "\"%s\" in %s does not match this cluster: at log index %" PRIu64
                     " the states differ. The cluster was rolled back or cloned, and cannot "
                     "continue in this archive: archive to another repository",
                     archiver->base, archiver->status.url, facts->last_index);
}

/* Not at once: another one may have archived what this node is just about to execute. */
static enum status refuse_when_ahead(struct archiver *archiver, uint64_t last_index,
                                     struct error *error)
{
    uint64_t now_ms = clock_ms();

    if (archiver->ahead_since_ms == 0) {
        archiver->ahead_since_ms = now_ms;
    }
    if (now_ms - archiver->ahead_since_ms < AHEAD_INTERVALS * archiver->options.schedule.delta_ms) {
        return STATUS_OK;
    }
    return error_set(
        error, STATUS_MISMATCH,
        "\"%s\" in %s goes up to log index %" PRIu64 ", but this cluster is only at %" PRIu64
        ". The cluster was rolled back, and cannot continue in this archive: archive to another "
        "repository",
        archiver->base, archiver->status.url, archiver->catalog.last_index, last_index);
}

enum status archiver_check_end(struct archiver *archiver, struct error *error)
{
    const struct catalog *catalog = &archiver->catalog;
    struct journal_statistics journal;
    struct delta_facts facts;
    char name[NAMES_BYTES];
    enum status status;
    bool is_known;

    journal_statistics(archiver->options.journal, &journal);
    is_known = catalog->n_deltas > 0 && journal.last_index > 0;
    if (is_known && journal.last_index < catalog->last_index) {
        return refuse_when_ahead(archiver, journal.last_index, error);
    }
    archiver->ahead_since_ms = 0;
    if (!is_known || archiver->knows_history) {
        return STATUS_OK;
    }
    names_delta(archiver->base, catalog->deltas[catalog->n_deltas - 1].first_index, name);
    status = delta_look(archiver->repository, name, archiver->options.keys, &facts, error);
    if (status == STATUS_OK) {
        status = archiver_check_history(archiver, &facts, error);
    }
    archiver->knows_history = status == STATUS_OK;
    return status;
}
