/* What is computed about tasks, agents and instances when they are read, as JSON text.
 * Members above the feature level are left out, so clients can tell which requests are accepted. */
#ifndef HOLDFAST_API_RENDER_WAITING_H
#define HOLDFAST_API_RENDER_WAITING_H

#include "storage/tasks/look.h"
#include "storage/tasks/summary.h"

/* One namespace at one moment. */
struct render_scene {
    struct view *view;
    uint64_t namespace_id;
    uint64_t now_ms;
};

/* As render_task(), with "waiting" if it is queued. */
MUST_USE enum status render_read_task(struct buffer *text, const struct render_scene *scene,
                                      const struct task_row *row, const struct task_values *values);
/* As render_agent(), with exact counts and "oldest_wait_ms". */
MUST_USE enum status render_read_agent(struct buffer *text, const struct render_scene *scene,
                                       const struct agent_row *row,
                                       const struct agent_counts *counts);
/* As render_instance(), with "running". */
MUST_USE enum status render_read_instance(struct buffer *text, const struct render_scene *scene,
                                          const struct instance_row *row);

void render_summary(struct buffer *text, const struct render_scene *scene,
                    const struct summary *summary);

#endif
