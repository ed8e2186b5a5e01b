/* One turn of the node that archives: check the chain, take the result of a job, prune, make the
 * incremental backups, start the next job, and merge. Nothing here waits for a job. */
#include <inttypes.h>

#include "base/os/clock.h"
#include "base/os/log.h"
#include "storage/archive/archiver/archiver_private.h"

static bool has_full(const struct archiver *archiver)
{
    return archiver->status.last_full.directory[0] != '\0';
}

/* --- Incremental backups --- */

static bool delta_is_due(const struct archiver *archiver, bool is_forced)
{
    return archiver->lag.since_ms != 0 &&
           (is_forced ||
            clock_ms() - archiver->lag.since_ms >= archiver->options.schedule.delta_ms ||
            archiver->lag.bytes >= DELTA_BYTES);
}

/* All deltas that are due, up to the step that is the last one now, so that the turn ends. */
static enum status make_deltas(struct archiver *archiver, bool is_forced, struct error *error)
{
    struct journal_statistics journal;
    enum status status = STATUS_OK;

    journal_statistics(archiver->options.journal, &journal);
    if (!archiver->knows_history) { /* The journal may have reached the chain's end just now. */
        status = archiver_check_end(archiver, error);
        status = status == STATUS_NOT_FOUND ? STATUS_IO : status; /* It is no gap in the journal. */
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

/* Whether the newest full is after the gap, and the journal has the steps that follow it. */
static bool can_skip_gap(struct archiver *archiver, struct error *error)
{
    const struct catalog_full *newest = &archiver->status.last_full;
    struct buffer steps = BUFFER_EMPTY;
    enum status status;

    if (newest->index <= archiver_end_of_chain(archiver)) {
        return false;
    }
    status = journal_read(archiver->options.journal, newest->index, 1, &steps, error);
    buffer_close(&steps);
    return status == STATUS_OK || status == STATUS_END;
}

static void skip_gap(struct archiver *archiver)
{
    struct archiver_lag lag;

    archiver_find_lag(archiver, archiver->status.last_full.index, 0, &lag);
    archiver_lock(archiver);
    archiver->status.gaps++;
    archiver->full_index = archiver->status.last_full.index;
    archiver->lag = lag;
    archiver_count_catalog(archiver);
    archiver_unlock(archiver);
    archiver->has_gap = false;
}

static enum status continue_chain(struct archiver *archiver, bool is_forced, struct error *error)
{
    const bool had_gap = archiver->has_gap;
    enum status status = make_deltas(archiver, is_forced || had_gap, error);

    archiver->has_gap = status == STATUS_NOT_FOUND;
    if (!archiver->has_gap) {
        return status;
    }
    if (!had_gap) {
        log_warn("archive",
                 "there is a gap in the archive repository=%s index=%" PRIu64
                 ": this node no longer has the log entries after this index, so it starts a new "
                 "chain with a full backup",
                 archiver->status.url, archiver_end_of_chain(archiver));
    }
    if (!can_skip_gap(archiver, error)) {
        return STATUS_OK;
    }
    skip_gap(archiver);
    return continue_chain(archiver, is_forced, error);
}

/* --- Jobs --- */

/* New writes cannot be restored until there is a full backup of the live state. */
static bool is_broken(const struct archiver *archiver)
{
    return !has_full(archiver) || archiver->has_gap || archiver->distrusts_full ||
           archiver->status.last_full.index < archiver->hole_index;
}

/* Otherwise the journal could overflow during each backup that is to repair the chain. */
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

/* A node that stands in leaves full backups to the chosen one, unless that one fails to write. */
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

/* A restored copy must contain all that was executed, so the incremental backups come first. */
static enum status back_up(struct archiver *archiver, const struct archiver_turn *turn,
                           bool may_test, struct error *error)
{
    const bool begins_full =
        wants_full(archiver, turn->is_chosen) && !archiver_other_has_copy(archiver);
    enum status status = has_full(archiver)
                             ? continue_chain(archiver, begins_full || turn->is_asked, error)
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
    } else if (may_test && archiver->jobs.kind == JOB_NONE && archiver_verify_is_due(archiver)) {
        archiver_begin_jobs(archiver, JOB_TEST);
    }
    archiver_start_job(archiver);
    return STATUS_OK;
}

/* --- The turn --- */

static enum status check_chain(struct archiver *archiver, bool is_asked, struct error *error)
{
    enum status status;

    if (archiver->has_catalog) {
        status = archiver_check_presence(archiver, is_asked, error);
    } else {
        archiver->knows_history = false;
        status = archiver_load_catalog(archiver, error);
    }
    if (status == STATUS_OK) {
        status = archiver_finish_job(archiver, error);
    }
    return status == STATUS_OK ? archiver_check_end(archiver, error) : status;
}

enum status archiver_take_turn(struct archiver *archiver, const struct archiver_turn *turn,
                               struct error *error)
{
    const bool may_test = turn->is_chosen && archiver->jobs.kind == JOB_NONE;
    enum status status = check_chain(archiver, turn->is_asked, error);

    /* A chain that is ahead of this node may turn out to have another history. */
    if (status != STATUS_OK || archiver->ahead_since_ms != 0) {
        return status;
    }
    status = archiver_prune_when_due(archiver, error); /* First: it may make room for the rest. */
    if (status == STATUS_OK) {
        status = archiver_forecast(archiver, error);
    }
    if (status == STATUS_OK) {
        status = back_up(archiver, turn, may_test, error);
    }
    if (status == STATUS_OK && has_full(archiver) && !turn->is_asked &&
        archiver->jobs.completed == archiver->status.completed) {
        status = archiver_merge_when_due(archiver, error);
    }
    return status;
}
