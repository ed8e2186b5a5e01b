/* Applies the effective retention (retention_delay.h), and records --archive-retention in marker
 * objects ("marks") in the repository.
 *
 * Only the node that was chosen to archive records a change. So a node that temporarily takes over,
 * or makes one requested backup, never shortens the retention. */
#include "base/os/clock.h"
#include "base/os/log.h"
#include "storage/archive/archiver/archiver_private.h"
#include "storage/archive/backup/marks.h"
#include "storage/archive/retention/retention_delay.h"

/* --archive-retention in whole days. A retention below one day gives 0; it gets no mark, and
 * applies without delay. */
static unsigned setting_days(const struct archiver *archiver)
{
    return (unsigned)(archiver->options.retention.deltas_ms / RETENTION_DAY_MS);
}

static struct retention_delay delay_at(const struct archiver *archiver, uint64_t time_ms)
{
    const unsigned days = setting_days(archiver);

    return days == 0 ? (struct retention_delay){.days = 0}
                     : retention_delay_at(&archiver->catalog, days, time_ms);
}

static uint64_t at_least_days(uint64_t ms, unsigned days)
{
    return ms > days * RETENTION_DAY_MS ? ms : days * RETENTION_DAY_MS;
}

/* The first full backup without the erased data has to become so old that no earlier one is needed.
 * For a large state, that backup may have to wait for a restore and an export. */
uint64_t archiver_expiry_ms(const struct archiver *archiver, uint64_t retention_ms)
{
    const struct retention_policy *setting = &archiver->options.retention;
    uint64_t kept_ms =
        setting->deltas_ms > setting->fulls_ms ? setting->deltas_ms : setting->fulls_ms;

    kept_ms = retention_ms > kept_ms ? retention_ms : kept_ms;
    return archiver->options.schedule.full_ms + kept_ms + setting->grace_ms +
           (archiver->is_large ? 2 * archiver->status.restore_ms : 0);
}

struct retention_policy archiver_policy(const struct archiver *archiver)
{
    const struct retention_delay delay = delay_at(archiver, archiver_time_ms(archiver));
    struct retention_policy policy = archiver->options.retention;

    if (delay.until_ms != 0 && !archiver->marks.skips_delay) {
        policy.deltas_ms = at_least_days(policy.deltas_ms, delay.days);
        policy.fulls_ms = at_least_days(policy.fulls_ms, delay.days);
    }
    if (archiver_may_thin(archiver)) {
        policy.expiry_ms = archiver_expiry_ms(archiver, policy.deltas_ms);
    }
    return policy;
}

void archiver_note_retention(struct archiver *archiver)
{
    const struct catalog *catalog = &archiver->catalog;
    const uint64_t now_ms = archiver_time_ms(archiver);
    const uint64_t prune_ms = archiver->options.schedule.prune_ms;
    const struct retention_delay delay = delay_at(archiver, now_ms);
    /* The retention that applied one pruning interval ago, whose backups may still exist. */
    const uint64_t kept_ms =
        delay_at(archiver, now_ms > prune_ms ? now_ms - prune_ms : 0).days * RETENTION_DAY_MS;
    const size_t n = catalog->n_retentions;
    struct archiver_retention *shown = &archiver->status.retention;

    if (delay.until_ms != 0 && shown->until_ms == 0) {
        log_warn("archive",
                 "delaying a lower --archive-retention repository=%s: the setting is "
                 "{retention_days}%u days, and {applied_days}%u days still apply",
                 archiver->status.url, setting_days(archiver), delay.days);
    }
    archiver_lock(archiver);
    shown->applied_ms = at_least_days(archiver->options.retention.deltas_ms, delay.days);
    shown->until_ms = delay.until_ms;
    shown->marked_ms = n == 0 ? 0 : catalog->retentions[n - 1].days * RETENTION_DAY_MS;
    memcpy(shown->cluster_id, archiver->cluster_id, sizeof shown->cluster_id);
    if (kept_ms != archiver->marks.kept_ms) {
        archiver->marks.kept_ms = kept_ms;
        archiver_count_catalog(archiver);
    }
    archiver_unlock(archiver);
}

/* Set was_full, which skips the delay of a lowered retention, only if the repository itself is out
 * of space. A full local disk does not count for a repository on another disk, nor for the node's
 * local repository, which prunes itself when space is short. */
void archiver_note_no_space(struct archiver *archiver, bool is_repository_full)
{
    if (is_repository_full || (!archiver->is_local && archiver_shares_disk(archiver))) {
        archiver->marks.was_full = true;
    }
}

/* True if a changed retention may be recorded now. Cluster time must be current, because a mark
 * with a stale time would let a lower retention apply too early. */
static bool may_record_change(const struct archiver *archiver)
{
    const struct archiver_options *options = &archiver->options;

    return clock_ms() >= archiver->marks.settled_ms &&
           (options->is_time_current == NULL || options->is_time_current(options->data));
}

/* Write a retention mark if needed. A failure is retried later, and does not stop backups. */
static void record_setting(struct archiver *archiver, bool is_chosen)
{
    const unsigned days = setting_days(archiver);
    struct names_retention mark;
    struct error error;

    if (days == 0 || !archiver_has_full(archiver) || clock_ms() < archiver->marks.retry_ms ||
        (archiver->catalog.n_retentions > 0 && !(is_chosen && may_record_change(archiver))) ||
        !retention_delay_next_mark(&archiver->catalog, days, archiver_time_ms(archiver), &mark)) {
        return;
    }
    if (marks_retention(archiver->repository, archiver->base, &mark, archiver->work_directory,
                        &error) != STATUS_OK) {
        log_warn("archive", "could not record --archive-retention, will retry repository=%s: %s",
                 archiver->status.url, error.text);
        archiver->marks.retry_ms = archiver_later(clock_ms(), archiver->options.schedule.mark_ms);
        return;
    }
    archiver_lock(archiver);
    catalog_add_retention(&archiver->catalog, &mark);
    archiver_unlock(archiver);
}

void archiver_update_retention(struct archiver *archiver, bool is_chosen)
{
    record_setting(archiver, is_chosen);
    archiver_note_retention(archiver);
    /* If the repository is full, apply a lowered retention immediately: operators lower it to make
     * room, and new backups matter more than old ones. */
    if (archiver->marks.was_full && is_chosen && archiver->status.retention.until_ms != 0) {
        log_warn("archive",
                 "the repository is full, so the lower --archive-retention applies at once "
                 "repository=%s",
                 archiver->status.url);
        archiver->marks.skips_delay = true;
        archiver->prune_due_ms = 0;
    }
    archiver->marks.was_full = false;
}
