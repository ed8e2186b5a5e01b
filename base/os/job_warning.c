#include "base/os/job_warning.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/core/check.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static char texts[JOB_WARNINGS][JOB_WARNING_BYTES];

const char *job_warning_code(enum job_warning kind)
{
    static const char *const codes[JOB_WARNINGS] = {
        [JOB_WARNING_KEYS] = "issuer-keys-failing",
        [JOB_WARNING_SENTRY] = "sentry-failing",
        [JOB_WARNING_REPLACED] = "replaced-data",
        [JOB_WARNING_UNUSED_ARCHIVE] = "archive-unused",
    };

    return codes[kind];
}

void job_warning_set(enum job_warning kind, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    CHECK(pthread_mutex_lock(&mutex) == 0);
    (void)vsnprintf(texts[kind], JOB_WARNING_BYTES, format, arguments); /* May be truncated. */
    CHECK(pthread_mutex_unlock(&mutex) == 0);
    va_end(arguments);
}

void job_warning_clear(enum job_warning kind)
{
    job_warning_set(kind, "%s", "");
}

bool job_warning_find(enum job_warning kind, char text[JOB_WARNING_BYTES])
{
    bool is_found;

    CHECK(pthread_mutex_lock(&mutex) == 0);
    is_found = texts[kind][0] != '\0';
    if (text != NULL) {
        memcpy(text, texts[kind], JOB_WARNING_BYTES);
    }
    CHECK(pthread_mutex_unlock(&mutex) == 0);
    return is_found;
}
