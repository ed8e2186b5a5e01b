/* Reading agents, instances and tasks at one moment: see storage/state/view.h. Any thread. */
#ifndef HOLDFAST_STORAGE_TASKS_LOOK_H
#define HOLDFAST_STORAGE_TASKS_LOOK_H

#include "storage/schema/tasks/rows.h"
#include "storage/state/view.h"

/* STATUS_NOT_FOUND, as for the next two. */
MUST_USE enum status look_agent(struct view *view, uint64_t namespace_id, struct slice id,
                                struct agent_row *row, struct agent_counts *counts);
/* One that is alive. */
MUST_USE enum status look_instance(struct view *view, uint64_t namespace_id, struct slice agent_id,
                                   struct slice id, struct instance_row *row);
MUST_USE enum status look_task(struct view *view, uint64_t namespace_id, struct slice id,
                               struct task_row *row);

/* Make the counts of ended tasks exact, which they may not be after an upgrade (agent.h). */
MUST_USE enum status look_exact_counts(struct view *view, uint64_t namespace_id,
                                       const struct agent_row *row, struct agent_counts *counts);

/* The documents of a task that are kept apart from its row; empty: null. */
struct task_values {
    struct slice payload;
    struct slice progress;
    struct slice result;
    struct slice attempts; /* For attempts_next(). */
};
MUST_USE enum status look_task_values(struct view *view, const struct task_row *row,
                                      struct task_values *values);

/* Lists; see view.h. */
typedef bool (*agent_row_cb)(void *data, const struct agent_row *row,
                             const struct agent_counts *counts);
MUST_USE enum status look_agents(struct view *view, uint64_t namespace_id, enum list_order order,
                                 struct buffer *position, agent_row_cb cb, void *data);

typedef bool (*instance_row_cb)(void *data, const struct instance_row *row);
/* STATUS_NOT_FOUND: there is no such agent. */
MUST_USE enum status look_instances(struct view *view, uint64_t namespace_id, struct slice agent_id,
                                    enum list_order order, struct buffer *position,
                                    instance_row_cb cb, void *data);

/* All that are given have to fit; empty: any. */
struct task_filter {
    struct slice agent_id;
    struct slice session_id;
    struct slice user_id;
    struct slice blocks;
    struct slice parent;
    bool has_status;
    enum task_status status;
    enum list_order order; /* Of creation. */
};
typedef bool (*task_row_cb)(void *data, const struct task_row *row);
MUST_USE enum status look_tasks(struct view *view, uint64_t namespace_id,
                                const struct task_filter *filter, struct buffer *position,
                                task_row_cb cb, void *data);

/* What a poll would do now. */
enum poll_outlook {
    POLL_IS_UNKNOWN, /* Nobody is registered so. */
    POLL_IS_FENCED,  /* Somebody else is. */
    POLL_BRINGS,     /* It changes something, or has something to say. */
    POLL_WAITS
};
struct poll_view {
    enum poll_outlook outlook;
    bool can_take;          /* There is a task for it. */
    uint64_t agent;         /* Its object id; 0: unknown. */
    uint64_t epoch;         /* Of who is registered; 0: nobody. */
    uint64_t ttl_ms;        /* Of the lease. */
    uint64_t next_start_ms; /* As in look_next_start(), if tasks wait for that; else 0. */
};
MUST_USE enum status look_poll(struct view *view, uint64_t namespace_id,
                               const struct poll_operation *poll, struct poll_view *found);

/* Leases that have not ended. */
typedef void (*lease_cb)(void *data, uint64_t epoch, uint64_t ttl_ms);
MUST_USE enum status look_leases(struct view *view, lease_cb cb, void *data);
/* The lease of the instance that a change names AGENT/INSTANCE. STATUS_NOT_FOUND: it has none. */
MUST_USE enum status look_changed_lease(struct view *view, uint64_t namespace_id, struct slice name,
                                        uint64_t *epoch, uint64_t *ttl_ms);
/* STATUS_NOT_FOUND: it has ended. */
MUST_USE enum status look_lease(struct view *view, uint64_t epoch);

/* Schedules; see view.h. */
MUST_USE enum status look_schedule(struct view *view, uint64_t namespace_id, struct slice id,
                                   struct schedule_row *row);
typedef bool (*schedule_row_cb)(void *data, const struct schedule_row *row);
MUST_USE enum status look_schedules(struct view *view, uint64_t namespace_id, enum list_order order,
                                    struct buffer *position, schedule_row_cb cb, void *data);
/* Those that are due at @now_ms, of all namespaces, until @cb gives false. */
typedef bool (*due_schedule_cb)(void *data, uint64_t namespace_id, const struct schedule_row *row);
/* A page of all schedules that are not paused, in the order of their next times. */
MUST_USE enum status look_planned_schedules(struct view *view, struct buffer *position,
                                            due_schedule_cb cb, void *data);
/* Those whose next time is @now_ms or earlier. */
MUST_USE enum status look_due_schedules(struct view *view, uint64_t now_ms, due_schedule_cb cb,
                                        void *data);

/* When the agent's pause and its max_starts_per_minute allow the next start; 0: now. */
MUST_USE enum status look_next_start(struct view *view, uint64_t namespace_id,
                                     struct slice agent_id, uint64_t *next_start_ms);

/* What an agent's workers could start at @now_ms, or at the view's time if that is later. */
struct ready_view {
    uint32_t n_tasks;       /* @most at most. */
    uint64_t first;         /* The object id of the first one; 0: there is none. */
    uint64_t next_start_ms; /* As in look_next_start(). */
};
MUST_USE enum status look_ready(struct view *view, uint64_t namespace_id, struct slice agent_id,
                                uint64_t now_ms, uint32_t most, struct ready_view *ready);

#endif
