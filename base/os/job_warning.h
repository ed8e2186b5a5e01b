/* Warnings from background jobs, shown in the node's status and in /readyz.
 *
 * The process holds at most one warning for each kind of job. Thread-safe. */
#ifndef HOLDFAST_BASE_JOB_WARNING_H
#define HOLDFAST_BASE_JOB_WARNING_H

#include <stdbool.h>

#include "base/core/error.h"

#define JOB_WARNING_BYTES (ERROR_MAX_TEXT + 1024)

enum job_warning {
    JOB_WARNING_KEYS,
    JOB_WARNING_SENTRY,
    JOB_WARNING_REPLACED,
    JOB_WARNING_UNUSED_ARCHIVE,
    JOB_WARNINGS
};

/* The warning's machine-readable code. */
const char *job_warning_code(enum job_warning kind);

/* Set or replace the warning of @kind. The text is truncated to fit JOB_WARNING_BYTES. */
void job_warning_set(enum job_warning kind, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void job_warning_clear(enum job_warning kind);

/* Returns whether a warning of @kind is set, and copies it to @text unless that is NULL. The
 * text may quote another system, so it may not be valid UTF-8. */
bool job_warning_find(enum job_warning kind, char text[JOB_WARNING_BYTES]);

#endif
