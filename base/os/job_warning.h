/* A problem that a background job has found, for status and /readyz.
 *
 * There is one text for each kind of job in the process. Any thread. */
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

/* The name of the warning for programs. */
const char *job_warning_code(enum job_warning kind);

/* A longer text is cut off. */
void job_warning_set(enum job_warning kind, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void job_warning_clear(enum job_warning kind);

/* False: there is none. @text may be NULL. It can quote another system, so it may not be UTF-8.
 */
bool job_warning_find(enum job_warning kind, char text[JOB_WARNING_BYTES]);

#endif
