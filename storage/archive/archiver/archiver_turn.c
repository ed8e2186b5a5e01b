/* One iteration ("turn") of the archiving node: check the chain, collect a job's result, prune,
 * make incremental backups, start the next job, and merge. A turn waits for a running job only
 * after canceling it. */
#include <inttypes.h>

#include "base/os/clock.h"
#include "base/os/log.h"
#include "storage/archive/archiver/archiver_private.h"
#include "storage/archive/backup/encrypted.h"

/* --- Incremental backups --- */

static bool delta_is_due(const struct archiver *archiver, bool is_forced)
{
    return archiver->lag.since_ms != 0 &&
           (is_forced ||
            clock_ms() - archiver->lag.since_ms >= archiver->options.schedule.delta_ms ||
            archiver->lag.bytes >= DELTA_BYTES);
}

/* Make all incremental backups that are due. Stops at the index where the journal ended at the time
 * of the call, so that this returns even under constant writes. */
static enum status make_deltas(struct archiver *archiver, bool is_forced, struct error *error)
{
    struct journal_statistics journal;
    enum status status = STATUS_OK;

    journal_statistics(archiver->options.journal, &journal);
    /* If the backup chain is not known to match this cluster's history, compare its end with the
     * journal again, because the journal may have caught up. */
    if (archiver->chain.history != CHAIN_OWN) {
        status = archiver_check_end(archiver, error);
        /* Replace STATUS_NOT_FOUND, which callers would mistake for a gap in the journal. */
        status = status == STATUS_NOT_FOUND ? STATUS_IO : status;
    }
    archiver_note_lag(archiver);
    while (status == STATUS_OK && !archiver_is_canceled(archiver) &&
           archiver_end_of_chain(archiver) < journal.last_index &&
           delta_is_due(archiver, is_forced)) {
        status = archiver_make_delta(archiver, error);
        archiver_note_lag(archiver);
    }
    return status == STATUS_END ? STATUS_OK : status;
}

/* True if the newest full backup is after the gap, and the journal has the entries after it. */
static bool can_skip_gap(struct archiver *archiver)
{
    const uint64_t index = archiver->status.last_full.index;

    return index > archiver_end_of_chain(archiver) && index >= archiver->catalog.end_damage_index &&
           archiver_journal_continues(archiver, index);
}

/* Continue the chain after a gap, at the newest full backup. If the last incremental backup is
 * damaged, its end is unknown until another follows it, so it seems to extend past the full backup.
 * In that case, start the next one an entry earlier, so that it need not wait for a new write. */
static void skip_gap(struct archiver *archiver)
{
    const uint64_t damaged_index = archiver->catalog.end_damage_index;
    uint64_t index = archiver->status.last_full.index;
    struct archiver_lag lag;

    if (damaged_index != 0 && index > damaged_index &&
        archiver_journal_continues(archiver, index - 1)) {
        index--;
    }
    archiver_find_lag(archiver, index, 0, &lag);
    archiver_lock(archiver);
    archiver->status.gaps++;
    archiver->full_index = index;
    archiver->lag = lag;
    archiver_count_catalog(archiver);
    archiver_unlock(archiver);
    chain_state_note_gap(&archiver->chain, false);
}

static enum status continue_chain(struct archiver *archiver, bool is_forced, struct error *error)
{
    const bool had_gap = archiver->chain.has_gap;
    const bool is_damaged = archiver->catalog.end_damage_index != 0;
    enum status status = make_deltas(archiver, is_forced || had_gap || is_damaged, error);

    /* Before declaring a gap, reload the catalog: the previous writer may have added backups. */
    if (status == STATUS_NOT_FOUND && !had_gap && !is_damaged && !archiver->is_local) {
        status = archiver_load_catalog(archiver, error);
        if (status != STATUS_OK) {
            return status;
        }
        chain_state_note(&archiver->chain, CHAIN_DOUBTED);
        status = make_deltas(archiver, true, error);
    }
    chain_state_note_gap(&archiver->chain, status == STATUS_NOT_FOUND);
    if (status != STATUS_NOT_FOUND) {
        return status;
    }
    if (!had_gap && !is_damaged) {
        log_warn("archive",
                 "there is a gap in the archive repository=%s index=%" PRIu64
                 ": this node no longer has the log entries after this index, so it starts a new "
                 "chain with a full backup",
                 archiver->status.url, archiver_end_of_chain(archiver));
    }
    if (!can_skip_gap(archiver)) {
        return STATUS_OK;
    }
    skip_gap(archiver);
    return continue_chain(archiver, is_forced, error);
}

/* --- Jobs --- */

static enum chain_fault fault_of(const struct archiver *archiver)
{
    return chain_state_fault(&archiver->chain, archiver->status.last_full.index);
}

/* True if the chain needs a full backup of the live state. */
static bool is_broken(const struct archiver *archiver)
{
    return !archiver_has_full(archiver) || fault_of(archiver) != CHAIN_SOUND;
}

static void note_exposure(struct archiver *archiver)
{
    enum archiver_exposure exposure = ARCHIVER_PROTECTED;

    if (fault_of(archiver) == CHAIN_DAMAGE) {
        exposure = ARCHIVER_DAMAGED;
    } else if (archiver->is_restored && !archiver_has_full(archiver) &&
               (!archiver->catalog.has_parent || archiver->chain.has_gap)) {
        exposure = ARCHIVER_RESTORED;
    }
    archiver_lock(archiver);
    archiver->status.exposure = exposure;
    archiver_unlock(archiver);
}

/* Lift the journal's size limit while a job repairs a broken chain, and until the backlog is
 * archived. Otherwise the journal could overflow during each such backup, and cause a new gap. */
void archiver_lift_journal_limit(struct archiver *archiver, bool is_archiving)
{
    const bool is_lifted =
        is_archiving &&
        (is_broken(archiver) ? archiver->jobs.running != NULL
                             : archiver->lifts_journal_limit && archiver->lag.bytes > DELTA_BYTES);

    if (is_lifted != archiver->lifts_journal_limit) {
        archiver->lifts_journal_limit = is_lifted;
        journal_lift_limit(archiver->options.journal, is_lifted);
    }
}

/* True if this node should start a full backup. A node that was not chosen to archive starts one
 * only on request, or if one is urgent and this node substitutes for a failing writer. */
static bool wants_full(const struct archiver *archiver, bool is_chosen)
{
    const struct archiver_options *options = &archiver->options;

    if (!archiver_may_begin_full(archiver)) {
        return false;
    }
    if (archiver->asked > archiver->jobs.completed) {
        return true;
    }
    if (is_chosen) {
        return is_broken(archiver) || archiver_full_is_due(archiver);
    }
    return (is_broken(archiver) || archiver_full_is_overdue(archiver)) &&
           options->is_substitute != NULL &&
           options->is_substitute(options->data, archiver->status.url);
}

/* Make the incremental backups before starting a job, because a restored copy must contain all
 * executed entries. */
static enum status back_up(struct archiver *archiver, const struct archiver_turn *turn,
                           bool may_test, struct error *error)
{
    const bool begins_full =
        wants_full(archiver, turn->is_chosen) && !archiver_other_has_copy(archiver);
    const bool is_test_due = may_test && archiver_verify_is_due(archiver);
    /* Before a test restore, extend the chain to the newest full backup, because the test may
     * restore a point just before that backup. */
    const bool is_forced =
        begins_full || turn->is_asked ||
        (is_test_due && archiver->status.last_full.index > archiver_end_of_chain(archiver));
    enum status status = archiver_has_full(archiver) || archiver->catalog.has_parent
                             ? continue_chain(archiver, is_forced, error)
                             : STATUS_OK;

    if (status != STATUS_OK) {
        return status;
    }
    if (is_broken(archiver)) {
        if (archiver->jobs.kind != JOB_NONE && archiver->jobs.kind != JOB_EXPORT_LIVE) {
            archiver_end_jobs(archiver);
        }
        if (wants_full(archiver, turn->is_chosen)) {
            archiver_begin_jobs(archiver, JOB_EXPORT_LIVE);
        }
    } else if (begins_full && wants_full(archiver, turn->is_chosen)) {
        archiver_begin_jobs(archiver, archiver->is_large ? JOB_RESTORE : JOB_EXPORT_LIVE);
    } else if (is_test_due && archiver->jobs.kind == JOB_NONE) {
        archiver_begin_jobs(archiver, JOB_TEST);
    }
    archiver_start_job(archiver);
    return STATUS_OK;
}

/* --- One iteration of the archiver --- */

/* Without a key, catalog_load() fails if the chain's last incremental backup is encrypted. But a
 * chain may have only full backups, and a restored cluster begins a new one beside the old. */
static enum status check_encryption(struct archiver *archiver, struct error *error)
{
    const struct catalog *catalog = &archiver->catalog;
    const bool has_full = archiver_has_full(archiver);
    enum status status;

    if (archiver->options.keys != NULL || archiver->is_local || archiver->may_write_plain ||
        (has_full && catalog->n_deltas + catalog->n_merged > 0)) {
        return STATUS_OK;
    }
    status = encrypted_refuse(archiver->repository, has_full ? archiver->base : "", error);
    archiver->may_write_plain = status == STATUS_OK;
    return status;
}

static enum status check_chain(struct archiver *archiver, bool is_asked, struct error *error)
{
    enum status status;

    status = archiver->chain.history == CHAIN_UNKNOWN
                 ? archiver_load_catalog(archiver, error)
                 : archiver_check_presence(archiver, is_asked, error);
    if (status == STATUS_OK) {
        status = check_encryption(archiver, error);
    }
    if (status == STATUS_OK) {
        status = archiver_link_parent(archiver, error);
    }
    if (status == STATUS_OK) {
        status = archiver_finish_job(archiver, error);
    }
    if (status == STATUS_OK) {
        status = archiver_check_end(archiver, error);
    }
    archiver_lock(archiver);
    archiver->status.has_own_history = status == STATUS_OK &&
                                       archiver->chain.history == CHAIN_OWN &&
                                       !archiver->chain.distrusts_full;
    archiver_unlock(archiver);
    return status;
}

enum status archiver_take_turn(struct archiver *archiver, const struct archiver_turn *turn,
                               struct error *error)
{
    const bool may_test = turn->is_chosen && archiver->jobs.kind == JOB_NONE;
    enum status status = check_chain(archiver, turn->is_asked, error);

    /* Write nothing while the chain is ahead of this node: it may belong to another history. */
    if (status != STATUS_OK || archiver->chain.ahead_since_ms != 0) {
        return status;
    }
    archiver_update_retention(archiver, turn->is_chosen);
    /* Prune first, because that may free space for the other steps. */
    status = archiver_prune_when_due(archiver, error);
    if (status == STATUS_OK) {
        status = archiver_forecast(archiver, error);
    }
    if (status == STATUS_OK) {
        status = back_up(archiver, turn, may_test, error);
    }
    note_exposure(archiver);
    if (status == STATUS_OK && archiver_has_full(archiver) && !turn->is_asked &&
        archiver->jobs.completed == archiver->status.completed) {
        status = archiver_merge_when_due(archiver, error);
    }
    return status;
}

enum status archiver_take_last_turn(struct archiver *archiver, struct error *error)
{
    enum status status = check_chain(archiver, false, error);

    if (status != STATUS_OK || archiver->chain.ahead_since_ms != 0) {
        return status;
    }
    if (!archiver_has_full(archiver) && !archiver->catalog.has_parent) {
        return error_set(error, STATUS_NOT_FOUND, "it has no full backup yet");
    }
    status = continue_chain(archiver, true, error);
    return status == STATUS_OK && archiver->chain.has_gap
               ? error_set(error, STATUS_NOT_FOUND, "it has a gap, and no full backup after that")
               : status;
}
