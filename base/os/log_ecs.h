/* A line of the log in the Elastic Common Schema (ECS), as the ECS logging specification describes
 * it: one JSON object with dotted names that begins with @timestamp, log.level and message.
 *
 * Allowed in a signal handler. */
#ifndef HOLDFAST_BASE_LOG_ECS_H
#define HOLDFAST_BASE_LOG_ECS_H

#include <limits.h>

#include "base/os/log_fields.h"

/* With the line feed. A pipe takes this much at once or not at all. */
#define LOG_LINE_BYTES PIPE_BUF

struct log_ecs_event {
    uint64_t wall_ms;
    const char *level;
    const char *node; /* Empty: not known yet. */
    const char *subject;
    struct slice message;
    const struct log_fields *fields; /* NULL: none. */
};

/* Write @event and a line feed to @line, and return their size. If it is too long, the longest
 * texts are cut, no field is left out, and "holdfast.truncated" is added. */
size_t log_ecs_format(const struct log_ecs_event *event, char line[LOG_LINE_BYTES]);

#endif
