#include "storage/archive/archiver/archive_warnings.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/text/quantity.h"
#include "base/text/shell.h"
#include "base/text/timestamp.h"

#define MINUTE_MS (60 * QUANTITY_SECOND)

static uint64_t round_up(uint64_t number, uint64_t unit)
{
    return (number + unit - 1) / unit * unit;
}

static bool find_space(const struct archiver_status *statuses, size_t n, char *text)
{
    for (size_t i = 0; i < n; i++) {
        const struct archiver_forecast *forecast = &statuses[i].forecast;
        const bool is_node = forecast->node_missing_bytes > 0;
        const uint64_t bytes =
            is_node ? forecast->node_missing_bytes : forecast->repository_missing_bytes;

        if (bytes > 0) {
            (void)snprintf(text, ARCHIVE_WARNING_BYTES,
                           "the next full backup to %s may not fit: add or free %" PRIu64
                           " MiB on %s disk",
                           statuses[i].url, round_up(bytes, 1u << 20) >> 20,
                           is_node ? "this node's" : "the repository's");
            return true;
        }
    }
    return false;
}

/* Warn only if no repository has room for the configured retention, because a small local
 * repository beside a large shared one is normal. */
static bool find_retention(const struct archiver_status *statuses, size_t n, char *text)
{
    const struct archiver_status *best = NULL;
    unsigned long long reach_days;

    for (size_t i = 0; i < n; i++) {
        if (best == NULL || statuses[i].forecast.retention_ms > best->forecast.retention_ms) {
            best = &statuses[i];
        }
    }
    if (best == NULL || best->forecast.retention_ms >= best->forecast.retention_target_ms) {
        return false;
    }
    reach_days = best->forecast.reach_ms / RETENTION_DAY_MS;
    (void)snprintf(text, ARCHIVE_WARNING_BYTES,
                   "the archive %s has room for %s full backups of only %llu of the %llu days of "
                   "--archive-retention, and now reaches back %llu day%s: %s, or add a repository "
                   "to --archive",
                   best->url, best->forecast.full_ms == RETENTION_DAY_MS ? "daily" : "the",
                   best->forecast.retention_ms / RETENTION_DAY_MS,
                   best->forecast.retention_target_ms / RETENTION_DAY_MS, reach_days,
                   reach_days == 1 ? "" : "s",
                   best->forecast.is_capped ? "raise --archive-local-space" : "enlarge its disk");
    return true;
}

static bool find_restore(const struct archiver_status *statuses, size_t n, char *text)
{
    char estimate[QUANTITY_TEXT_BYTES];
    char target[QUANTITY_TEXT_BYTES];

    for (size_t i = 0; i < n; i++) {
        const uint64_t target_ms = statuses[i].forecast.restore_target_ms;
        const uint64_t ms = statuses[i].restore_ms;

        if (target_ms != 0 && ms > target_ms) {
            (void)snprintf(
                text, ARCHIVE_WARNING_BYTES,
                "a restore from %s would take about %s, and --archive-restore-target is "
                "%s: keep a prepared restore or a standby in another region and raise the "
                "target, or reduce the state",
                statuses[i].url,
                quantity_format_duration(round_up(ms, ms > MINUTE_MS ? MINUTE_MS : QUANTITY_SECOND),
                                         estimate),
                quantity_format_duration(target_ms, target));
            return true;
        }
    }
    return false;
}

/* Warn if new writes cannot be restored, after damage or in a newly restored cluster. In the latter
 * case, a local repository lacks the old cluster's backups, so skip it if a shared one exists. */
static bool find_exposed(const struct archiver_status *statuses, size_t n, char *text)
{
    bool has_shared = false;

    for (size_t i = 0; i < n; i++) {
        has_shared = has_shared || !statuses[i].is_local;
    }
    for (size_t i = 0; i < n; i++) {
        const bool is_damaged = statuses[i].exposure == ARCHIVER_DAMAGED;

        if (is_damaged ||
            (statuses[i].exposure == ARCHIVER_RESTORED && !(has_shared && statuses[i].is_local))) {
            (void)snprintf(text, ARCHIVE_WARNING_BYTES,
                           is_damaged
                               ? "a backup in %s is damaged or missing, so the newest writes "
                                 "may not be restorable until the next full backup is "
                                 "complete"
                               : "this cluster was restored, and its writes cannot be "
                                 "restored from %s until its first full backup is complete",
                           statuses[i].url);
            return true;
        }
    }
    return false;
}

/* Prefer to name a shared repository in the warning. The suggested command needs --cluster, or it
 * would also prune the other clusters in that repository. */
static bool find_lowered(const struct archiver_status *statuses, size_t n, char *text)
{
    const struct archiver_status *found = NULL;
    struct buffer word = BUFFER_EMPTY;
    char date[TIMESTAMP_BYTES];
    unsigned long long days;

    for (size_t i = 0; i < n; i++) {
        if (statuses[i].retention.until_ms != 0 && (found == NULL || found->is_local)) {
            found = &statuses[i];
        }
    }
    if (found == NULL) {
        return false;
    }
    days = found->forecast.retention_target_ms / RETENTION_DAY_MS;
    timestamp_format(found->retention.until_ms, date);
    shell_append_word(&word, found->url);
    (void)snprintf(text, ARCHIVE_WARNING_BYTES,
                   "--archive-retention was lowered from %llu to %llu days, so older backups in %s "
                   "may be deleted from %s: correct the setting, or to delete them now, run "
                   "holdfast archive prune %.*s --cluster %s --retention %llu%s --yes",
                   found->retention.applied_ms / RETENTION_DAY_MS, days, found->url, date,
                   (int)word.size, (const char *)word.data, found->retention.cluster_id, days,
                   found->is_encrypted ? " --archive-key-file FILE" : "");
    buffer_close(&word);
    return true;
}

static bool find_differing(const struct archiver_status *statuses, size_t n, char *text)
{
    for (size_t i = 0; i < n; i++) {
        const uint64_t marked_ms = statuses[i].retention.marked_ms;
        const uint64_t own_ms = statuses[i].forecast.retention_target_ms;

        if (statuses[i].activity == ARCHIVER_STANDBY && marked_ms != 0 && marked_ms < own_ms) {
            (void)snprintf(text, ARCHIVE_WARNING_BYTES,
                           "--archive-retention is %llu days on this node, but %llu days on the "
                           "node that writes to %s: give all nodes the same setting",
                           own_ms / RETENTION_DAY_MS, marked_ms / RETENTION_DAY_MS,
                           statuses[i].url);
            return true;
        }
    }
    return false;
}

static bool find_overdue(const struct archiver_status *statuses, size_t n, char *text)
{
    for (size_t i = 0; i < n; i++) {
        if (statuses[i].is_overdue) {
            (void)snprintf(text, ARCHIVE_WARNING_BYTES,
                           "the archive %s keeps expired backups, which may hold erased users, "
                           "until a later backup passes a test restore: see the log of the node "
                           "that writes to it",
                           statuses[i].url);
            return true;
        }
    }
    return false;
}

static const struct {
    const char *code;
    bool (*find)(const struct archiver_status *statuses, size_t n, char *text);
} warnings[ARCHIVE_WARNINGS] = {
    [ARCHIVE_WARNING_SPACE] = {"archive-space-low", find_space},
    [ARCHIVE_WARNING_RETENTION] = {"archive-retention-short", find_retention},
    [ARCHIVE_WARNING_RESTORE] = {"restore-slow", find_restore},
    [ARCHIVE_WARNING_EXPOSED] = {"archive-unprotected", find_exposed},
    [ARCHIVE_WARNING_LOWERED] = {"archive-retention-lowered", find_lowered},
    [ARCHIVE_WARNING_DIFFERS] = {"archive-retention-differs", find_differing},
    [ARCHIVE_WARNING_OVERDUE] = {"archive-unverified", find_overdue},
};

const char *archive_warning_code(enum archive_warning warning)
{
    return warnings[warning].code;
}

bool archive_warning_find(enum archive_warning warning, const struct archiver_status *statuses,
                          size_t n, char text[ARCHIVE_WARNING_BYTES])
{
    return warnings[warning].find(statuses, n, text);
}
