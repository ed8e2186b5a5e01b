/* An agent's summary: its queued tasks grouped by why they wait, and its failed tasks grouped by
 * error type. Callable from any thread; slices borrow from the view. */
#ifndef HOLDFAST_STORAGE_TASKS_SUMMARY_H
#define HOLDFAST_STORAGE_TASKS_SUMMARY_H

#include "storage/tasks/waiting.h"

/* A summary reads at most this many queued tasks (the oldest) and failed tasks (the newest). */
#define SUMMARY_TASKS   10000u
#define SUMMARY_TYPES   100u
#define SUMMARY_MINUTES 20u

struct waiting_group {
    uint64_t count;
    uint64_t until_ms; /* The earliest until_ms of the group's tasks; 0 if unknown. */
    struct slice oldest_id;
    uint64_t oldest_since_ms;
};

struct failure_group {
    struct slice type; /* The error type; empty if the tasks have none. */
    uint64_t count;
    struct slice newest_id;
    struct slice newest_message;
    uint64_t newest_ended_at_ms;
    uint32_t per_minute[SUMMARY_MINUTES]; /* Failures per minute; the last element is the newest. */
};

struct summary {
    struct waiting_group waiting[WAIT_REASONS];
    bool has_all_waiting;
    struct failure_group failures[SUMMARY_TYPES]; /* Sorted by count, largest first. */
    unsigned n_failures;
    bool has_all_failures;
};

/* Returns STATUS_NOT_FOUND if the agent does not exist. */
MUST_USE enum status summary_make(struct view *view, uint64_t namespace_id, struct slice agent_id,
                                  uint64_t now_ms, struct summary *summary);

#endif
