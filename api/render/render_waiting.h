/* Renders tasks, agents and instances as JSON, including the fields that are computed at read time.
 */
#ifndef HOLDFAST_API_RENDER_WAITING_H
#define HOLDFAST_API_RENDER_WAITING_H

#include "storage/tasks/summary.h"
#include "storage/tasks/task_view.h"

/* The context of a read: the view, the namespace and the current time. */
struct render_scene {
    struct view *view;
    uint64_t namespace_id;
    uint64_t now_ms;
};

/* Like render_task(), but adds "waiting" if the task is queued. */
MUST_USE enum status render_read_task(struct buffer *text, const struct render_scene *scene,
                                      const struct task_row *row, const struct task_values *values);
/* Like render_agent(), but with exact counts and "oldest_wait_ms". */
MUST_USE enum status render_read_agent(struct buffer *text, const struct render_scene *scene,
                                       const struct agent_row *row,
                                       const struct agent_counts *counts);
/* Like render_instance(), but adds "running", the number of tasks that the instance holds. */
MUST_USE enum status render_read_instance(struct buffer *text, const struct render_scene *scene,
                                          const struct instance_row *row);

void render_summary(struct buffer *text, const struct render_scene *scene,
                    const struct summary *summary);

#endif
