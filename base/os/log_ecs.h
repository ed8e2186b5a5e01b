/* Formats a log line in the Elastic Common Schema (ECS), following the ECS logging specification:
 * one JSON object with dotted names that begins with @timestamp, log.level and message.
 *
 * Async-signal-safe. */
#ifndef HOLDFAST_BASE_LOG_ECS_H
#define HOLDFAST_BASE_LOG_ECS_H

#include <limits.h>

#include "base/os/log_fields.h"

/* Maximum line size, including the line feed. Pipe writes up to this size are atomic. */
#define LOG_LINE_BYTES PIPE_BUF

struct log_ecs_event {
    uint64_t wall_ms;
    const char *level;
    const char *node; /* Node name; empty if not known yet. */
    const char *subject;
    struct slice message;
    const struct log_fields *fields; /* May be NULL. */
};

/* Write @event and a line feed to @line, and return the size. If the line would be too long, the
 * longest strings are truncated and "holdfast.truncated" is added; no field is omitted. */
size_t log_ecs_format(const struct log_ecs_event *event, char line[LOG_LINE_BYTES]);

#endif
