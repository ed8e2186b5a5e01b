#include "daemon/sentry/backlog.h"

bool backlog_add(struct backlog *backlog, const struct report *report)
{
    struct backlog_entry *unused = NULL;

    for (size_t i = 0; i < BACKLOG_CAUSES; i++) {
        struct backlog_entry *entry = &backlog->entries[i];

        if (report_has_same_cause(&entry->report, report)) {
            uint64_t count = entry->report.count + report->count;

            entry->report = *report;
            entry->report.count = count;
            return true;
        }
        if (entry->report.count == 0 &&
            (unused == NULL || entry->period_end_ms < unused->period_end_ms)) {
            unused = entry;
        }
    }
    if (unused == NULL) {
        return false;
    }
    *unused = (struct backlog_entry){.report = *report};
    return true;
}

bool backlog_take(struct backlog *backlog, uint64_t now_ms, struct report *report, uint64_t *due_ms)
{
    *due_ms = UINT64_MAX;
    for (size_t i = 0; i < BACKLOG_CAUSES; i++) {
        struct backlog_entry *entry = &backlog->entries[i];

        if (entry->report.count == 0) {
            continue;
        }
        if (now_ms >= entry->period_end_ms) {
            entry->period_end_ms = now_ms + BACKLOG_PERIOD_MS;
            entry->n_taken = 0;
        }
        if (entry->n_taken < BACKLOG_BURST) {
            entry->n_taken++;
            *report = entry->report;
            entry->report.count = 0;
            return true;
        }
        if (entry->period_end_ms < *due_ms) {
            *due_ms = entry->period_end_ms;
        }
    }
    return false;
}
