/* Reads agents, instances, tasks and schedules from a view (storage/state/view.h). Callable from
 * any thread. */
#ifndef HOLDFAST_STORAGE_TASKS_TASK_VIEW_H
#define HOLDFAST_STORAGE_TASKS_TASK_VIEW_H

#include "storage/schema/tasks/rows.h"
#include "storage/state/view.h"

/* Returns STATUS_NOT_FOUND if the row does not exist, as do view_instance() and view_task(). */
MUST_USE enum status view_agent(struct view *view, uint64_t namespace_id, struct slice id,
                                struct agent_row *row, struct agent_counts *counts);
/* Returns STATUS_NOT_FOUND unless the instance is alive. */
MUST_USE enum status view_instance(struct view *view, uint64_t namespace_id, struct slice agent_id,
                                   struct slice id, struct instance_row *row);
MUST_USE enum status view_task(struct view *view, uint64_t namespace_id, struct slice id,
                               struct task_row *row);

/* Correct the counts of finished tasks, which may be too high after an upgrade (agent.h). */
MUST_USE enum status view_exact_counts(struct view *view, uint64_t namespace_id,
                                       const struct agent_row *row, struct agent_counts *counts);

/* The documents of a task that are stored separately from its row. An empty slice means null. */
struct task_values {
    struct slice payload;
    struct slice progress;
    struct slice result;
    struct slice attempts; /* The attempt history; read it with attempts_next(). */
};
MUST_USE enum status view_task_values(struct view *view, const struct task_row *row,
                                      struct task_values *values);

/* Paged lists. view.h describes @position and the callback's return value. */
typedef bool (*agent_row_cb)(void *data, const struct agent_row *row,
                             const struct agent_counts *counts);
MUST_USE enum status view_agents(struct view *view, uint64_t namespace_id, enum list_order order,
                                 struct buffer *position, agent_row_cb cb, void *data);

typedef bool (*instance_row_cb)(void *data, const struct instance_row *row);
/* List the agent's live instances. Returns STATUS_NOT_FOUND if the agent does not exist. */
MUST_USE enum status view_instances(struct view *view, uint64_t namespace_id, struct slice agent_id,
                                    enum list_order order, struct buffer *position,
                                    instance_row_cb cb, void *data);

/* A task must match every field that is set. An empty slice matches any value. */
struct task_filter {
    struct slice agent_id;
    struct slice session_id;
    struct slice user_id;
    struct slice blocks;
    struct slice parent;
    bool has_status;
    enum task_status status;
    enum list_order order; /* Tasks are sorted by creation. */
};
typedef bool (*task_row_cb)(void *data, const struct task_row *row);
MUST_USE enum status view_tasks(struct view *view, uint64_t namespace_id,
                                const struct task_filter *filter, struct buffer *position,
                                task_row_cb cb, void *data);

/* What a poll would do if it were executed now. */
enum poll_outlook {
    POLL_IS_UNKNOWN, /* The instance is not registered, or registered before a restore. */
    /* The poll's epoch is not that of the instance's registration, normally because another
     * process has registered under the same name. */
    POLL_IS_FENCED,
    POLL_HAS_WORK, /* The poll would change the state, or return tasks to start or stop. */
    POLL_WAITS
};
struct poll_view {
    enum poll_outlook outlook;
    bool can_take;   /* The poll would receive a new task. */
    uint64_t agent;  /* The agent's object id; 0 if the instance was not found. */
    uint64_t epoch;  /* Epoch of the current registration; 0 if there is none. */
    uint64_t ttl_ms; /* Duration of the instance's lease. */
    /* If the poll asks for a task and one is ready, the earliest time at which the agent's pause
     * and rate limit let it start. 0 if there is no such delay. */
    uint64_t next_start_ms;
};
MUST_USE enum status view_poll(struct view *view, uint64_t namespace_id,
                               const struct poll_operation *poll, struct poll_view *found);

/* view_leases() calls this for each lease that has not ended. */
typedef void (*lease_cb)(void *data, uint64_t epoch, uint64_t ttl_ms);
MUST_USE enum status view_leases(struct view *view, lease_cb cb, void *data);
/* Read the lease of the instance @name, given as AGENT/INSTANCE like in the change log. Returns
 * STATUS_NOT_FOUND if the instance has no lease. */
MUST_USE enum status view_changed_lease(struct view *view, uint64_t namespace_id, struct slice name,
                                        uint64_t *epoch, uint64_t *ttl_ms);
/* Returns STATUS_OK if the instance that registered with @epoch still has its lease, and
 * STATUS_NOT_FOUND otherwise. */
MUST_USE enum status view_lease(struct view *view, uint64_t epoch);

/* Read one schedule, or a page of schedules (see view.h). */
MUST_USE enum status view_schedule(struct view *view, uint64_t namespace_id, struct slice id,
                                   struct schedule_row *row);
typedef bool (*schedule_row_cb)(void *data, const struct schedule_row *row);
MUST_USE enum status view_schedules(struct view *view, uint64_t namespace_id, enum list_order order,
                                    struct buffer *position, schedule_row_cb cb, void *data);
/* Callback for the next two functions, which cover all namespaces. Return false to stop. */
typedef bool (*due_schedule_cb)(void *data, uint64_t namespace_id, const struct schedule_row *row);
/* List a page of the schedules in order of next run time. Omits those that are paused, or parked
 * by an import (schedule.h). */
MUST_USE enum status view_planned_schedules(struct view *view, struct buffer *position,
                                            due_schedule_cb cb, void *data);
/* Call @cb for each schedule whose next run time is @now_ms or earlier, or is not computed yet.
 * Omits paused and parked schedules. */
MUST_USE enum status view_due_schedules(struct view *view, uint64_t now_ms, due_schedule_cb cb,
                                        void *data);

/* Get the time at which the agent's pause and rate limit allow the next start; 0 means now. */
MUST_USE enum status view_next_start(struct view *view, uint64_t namespace_id,
                                     struct slice agent_id, uint64_t *next_start_ms);

/* The result of view_ready(): the tasks that an agent's workers could start at @now_ms, or at the
 * view's time if that is later. */
struct ready_view {
    uint32_t n_tasks; /* Number of such tasks, capped at @most. */
    uint64_t first;   /* Object id of the first ready task; 0 if the queue is empty. */
    /* The time at which the agent's pause and rate limit allow the next start; 0 means now. */
    uint64_t next_start_ms;
};
MUST_USE enum status view_ready(struct view *view, uint64_t namespace_id, struct slice agent_id,
                                uint64_t now_ms, uint32_t most, struct ready_view *ready);

#endif
