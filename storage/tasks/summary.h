/* What holds an agent up: its queued tasks by their reason for waiting, and its failed tasks by the
 * type of their error. Any thread; slices borrow from the view. */
#ifndef HOLDFAST_STORAGE_TASKS_SUMMARY_H
#define HOLDFAST_STORAGE_TASKS_SUMMARY_H

#include "storage/tasks/waiting.h"

#define SUMMARY_TASKS   10000u /* Of each status: the oldest queued, and the newest failed. */
#define SUMMARY_TYPES   100u
#define SUMMARY_MINUTES 20u

struct waiting_group {
    uint64_t count;
    uint64_t until_ms; /* The earliest of its tasks; 0: unknown. */
    struct slice oldest_id;
    uint64_t oldest_since_ms;
};

struct failure_group {
    struct slice type; /* Empty: null. */
    uint64_t count;
    struct slice newest_id;
    struct slice newest_message;
    uint64_t newest_ended_at_ms;
    uint32_t per_minute[SUMMARY_MINUTES]; /* The last one ends now. */
};

struct summary {
    struct waiting_group waiting[WAIT_REASONS];
    bool has_all_waiting;
    struct failure_group failures[SUMMARY_TYPES]; /* The largest first. */
    unsigned n_failures;
    bool has_all_failures;
};

/* STATUS_NOT_FOUND: there is no such agent. */
MUST_USE enum status summary_make(struct view *view, uint64_t namespace_id, struct slice agent_id,
                                  uint64_t now_ms, struct summary *summary);

#endif
