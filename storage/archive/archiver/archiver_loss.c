/* Checks that the repository still has the archived backups. After a PostgreSQL failover, the last
 * transactions may be missing, and a directory or bucket may be rolled back to an earlier copy.
 * Continuing the chain after lost backups would leave a gap that only a restore reveals.
 *
 * Such a loss affects the newest objects, so checking the last one is enough. It is checked every
 * schedule.delta_ms, and after each new incremental backup, because the server may have changed
 * during the upload. If it is gone, the catalog is reloaded, and the chain continues at its current
 * end: from the journal if possible, or else with a full backup.
 *
 * A damaged object cannot be rewritten, because objects are immutable. Instead, a new full backup
 * makes it unnecessary. The periodic check reads the newest incremental backup's header, and checks
 * that the newest full backup exists. Other damage is found by merging and by test restores. */
#include <inttypes.h>
#include <stdio.h>

#include "base/os/clock.h"
#include "base/os/log.h"
#include "storage/archive/archiver/archiver_private.h"
#include "storage/archive/backup/chain_walk.h"

void archiver_newest_object(const struct archiver *archiver, char name[NAMES_BYTES])
{
    const struct catalog *catalog = &archiver->catalog;
    const struct catalog_full *full = &archiver->status.last_full;

    name[0] = '\0';
    if (full->directory[0] != '\0' &&
        (catalog->n_deltas == 0 || full->index >= catalog->last_index)) {
        names_manifest(full->directory, name);
    } else if (catalog->n_deltas > 0 && catalog->end_damage_index == 0) {
        names_delta(archiver->base, catalog->deltas[catalog->n_deltas - 1].first_index, name);
    }
}

enum status archiver_find_object(struct archiver *archiver, const char *name, struct error *error)
{
    struct buffer byte = BUFFER_EMPTY;
    struct names_parsed parsed;
    struct delta_facts facts;
    enum status status;

    if (!names_parse(name, &parsed)) {
        return STATUS_OK;
    }
    if (parsed.kind == NAMES_DELTA) {
        return delta_look(archiver->repository, name, archiver->options.keys, &facts, error);
    }
    status = repository_read(archiver->repository, name, 0, 1, &byte, error);
    buffer_close(&byte);
    return status;
}

void archiver_note_damage(struct archiver *archiver, uint64_t index, const char *why)
{
    const uint64_t end_index = archiver_end_of_chain(archiver);

    if (index == 0) {
        chain_state_trust_full(&archiver->chain, false);
    } else if (index > archiver->status.last_full.index) {
        /* The last incremental backup's end is listed as UINT64_MAX, so use the chain's end. */
        chain_state_note_hole(&archiver->chain, index == UINT64_MAX ? end_index : index);
    } else {
        return;
    }
    if (strcmp(archiver->status.damage, why) != 0) {
        log_warn("archive", "a backup is unusable, so a new full backup follows repository=%s: %s",
                 archiver->status.url, why);
        archiver_lock(archiver);
        (void)snprintf(archiver->status.damage, sizeof archiver->status.damage, "%s", why);
        archiver->status.losses++;
        archiver_unlock(archiver);
    }
}

/* Report a broken or missing newest full backup. @last_full was the newest before the catalog was
 * reloaded. Its absence counts as a loss only while this node is the writer (known_index != 0). */
static void note_lost_full(struct archiver *archiver, const struct catalog_full *last_full)
{
    const struct catalog *catalog = &archiver->catalog;
    const struct catalog_full *newest = &archiver->status.last_full;
    char why[ERROR_MAX_TEXT];

    if (catalog->n_fulls > 0 && catalog->fulls[catalog->n_fulls - 1].index > newest->index) {
        catalog_describe_broken(catalog, &catalog->fulls[catalog->n_fulls - 1], why);
        archiver_note_damage(archiver, catalog->fulls[catalog->n_fulls - 1].index, why);
    } else if (archiver->known_index != 0 && last_full->index > newest->index) {
        (void)snprintf(why, sizeof why, "the full backup \"%s\" is gone", last_full->directory);
        archiver_note_damage(archiver, 0, why);
    }
}

void archiver_note_losses(struct archiver *archiver, const struct catalog_full *last_full)
{
    const struct catalog *catalog = &archiver->catalog;
    uint64_t known_index = archiver->known_index;

    if (archiver->chain.hole_index > catalog_highest_index(catalog)) {
        /* The chain no longer reaches the unusable entries, so forget them. */
        chain_state_forget_hole(&archiver->chain);
    }
    note_lost_full(archiver, last_full);
    archiver->known_index = archiver_end_of_chain(archiver);
    if (catalog->end_damage_index != 0) {
        archiver_give_up_merge(archiver);
        archiver_note_damage(archiver, catalog->end_damage_index, catalog->end_damage);
    }
    if (catalog->end_damage_index != 0 || archiver->known_index >= known_index) {
        return;
    }
    archiver_give_up_merge(archiver);
    archiver->merged_index = 0;
    chain_state_note(&archiver->chain, CHAIN_DOUBTED);
    log_warn("archive",
             "the repository has lost its newest backups, after a failover or because an older "
             "copy was restored: archiving them again repository=%s after=%" PRIu64 " to=%" PRIu64,
             archiver->status.url, archiver->known_index, known_index);
    archiver_lock(archiver);
    archiver->status.losses++;
    archiver_unlock(archiver);
}

/* Check the newest full backup's manifest and one segment; each call checks the next segment. */
static enum status find_full(struct archiver *archiver, struct error *error)
{
    const struct catalog_full *full = &archiver->status.last_full;
    char name[NAMES_BYTES];
    enum status status;

    if (full->n_segments == 0) {
        return STATUS_OK;
    }
    names_manifest(full->directory, name);
    status = archiver_find_object(archiver, name, error);
    if (status == STATUS_OK) {
        names_segment(full->directory, archiver->next_segment++ % full->n_segments, name);
        status = archiver_find_object(archiver, name, error);
    }
    /* Report corruption now, because reloading the catalog would not detect it. */
    if (status == STATUS_CORRUPT) {
        archiver_note_damage(archiver, 0, error->text);
    }
    return status;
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
    if (status == STATUS_OK) {
        status = find_full(archiver, error);
    }
    return chain_walk_skips(status) ? archiver_load_catalog(archiver, error) : status;
}
