/* Whether the repository still has what was archived. A PostgreSQL server that takes over from
 * another one may lack its last transactions, and a directory or bucket may be put back to an
 * earlier copy. To go on behind what is lost would leave a hole that nobody sees before a restore.
 *
 * What is lost is the newest, so one object tells: the one that was created last. It is looked at
 * in each interval, and once more behind each new delta, as the server may have changed while that
 * was created. If it is gone, the catalog is loaded anew: the chain goes on where it ends now, from
 * the journal, or else with a full. */
#include <inttypes.h>

#include "base/os/clock.h"
#include "base/os/log.h"
#include "storage/archive/archiver/archiver_private.h"

void archiver_newest_object(const struct archiver *archiver, char name[NAMES_BYTES])
{
    const struct catalog *catalog = &archiver->catalog;
    const struct catalog_full *full = &archiver->status.last_full;

    name[0] = '\0';
    if (full->directory[0] != '\0' &&
        (catalog->n_deltas == 0 || full->index >= catalog->last_index)) {
        names_manifest(full->directory, name);
    } else if (catalog->n_deltas > 0) {
        names_delta(archiver->base, catalog->deltas[catalog->n_deltas - 1].first_index, name);
    }
}

enum status archiver_find_object(struct archiver *archiver, const char *name, struct error *error)
{
    struct buffer byte = BUFFER_EMPTY;
    enum status status = name[0] == '\0'
                             ? STATUS_OK
                             : repository_read(archiver->repository, name, 0, 1, &byte, error);

    buffer_close(&byte);
    return status;
}

void archiver_note_end(struct archiver *archiver)
{
    uint64_t known_index = archiver->known_index;

    archiver->known_index = archiver_end_of_chain(archiver);
    if (archiver->known_index >= known_index) {
        return;
    }
    archiver_give_up_merge(archiver);
    archiver->merged_index = 0;
    archiver->knows_history = false;
    log_warn("archive",
             "the repository has lost its newest backups, after a failover or because an older "
             "copy was restored: archiving them again repository=%s after=%" PRIu64 " to=%" PRIu64,
             archiver->status.url, archiver->known_index, known_index);
    archiver_lock(archiver);
    archiver->status.losses++;
    archiver_unlock(archiver);
}

enum status archiver_check_presence(struct archiver *archiver, bool is_asked, struct error *error)
{
    char name[NAMES_BYTES];
    enum status status;

    if (!is_asked && clock_ms() < archiver->presence_due_ms) {
        return STATUS_OK;
    }
    archiver->presence_due_ms = archiver_later(clock_ms(), archiver->options.schedule.delta_ms);
    archiver_newest_object(archiver, name);
    status = archiver_find_object(archiver, name, error);
    return status == STATUS_NOT_FOUND ? archiver_load_catalog(archiver, error) : status;
}
