/* Renders a schedule's run times and warnings as JSON members. */
#ifndef HOLDFAST_API_RENDER_SCHEDULE_TIMES_H
#define HOLDFAST_API_RENDER_SCHEDULE_TIMES_H

#include "base/core/buffer.h"
#include "storage/schema/tasks/rows.h"

/* Append "next_at", "last_at" and "warnings", each with a comma before it. */
void render_schedule_times(struct buffer *text, const struct schedule_row *row, uint64_t now_ms);

#endif
