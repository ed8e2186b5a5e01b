/* Agents, instances and tasks as JSON text: see render.h. */
#ifndef HOLDFAST_API_RENDER_TASKS_H
#define HOLDFAST_API_RENDER_TASKS_H

#include "base/core/buffer.h"
#include "storage/schema/tasks/new_task.h"
#include "storage/tasks/look.h"

/* @counts may be NULL. Members that the feature level @level does not have are left out. */
void render_agent(struct buffer *text, const struct agent_row *row,
                  const struct agent_counts *counts, unsigned level);
void render_instance(struct buffer *text, const struct instance_row *row);
/* @values may be NULL: the row alone. @level is as for an agent. */
void render_task(struct buffer *text, const struct task_row *row, const struct task_values *values,
                 unsigned level);
void render_step(struct buffer *text, const struct step_row *row, bool with_value);
/* Its id, status and error. */
void render_task_status(struct buffer *text, const struct task_row *row);

/* If the leader has not told the next time yet, it is computed here. @now_ms is
 * api_schedule_time_ms(). */
void render_schedule(struct buffer *text, const struct schedule_row *row, uint64_t now_ms);

/* The answer to an action on many tasks, and the hash of its request that its cursor carries. */
void render_bulk(struct buffer *text, const struct bulk_row *row);
uint64_t render_bulk_hash(struct slice agent_id, enum bulk_action action, enum task_status status);

/* The lists of tasks/result.h. False if one is damaged. */
bool render_polled(struct buffer *text, struct slice list, unsigned level);
bool render_created(struct buffer *text, struct slice list, unsigned level);

#endif
