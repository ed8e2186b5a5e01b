#include "base/core/error.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/core/check.h"
#include "base/core/incident.h"

static const char *const texts[] = {
#define STATUS_TEXT(number, name, text) [STATUS_##name] = (text),
    STATUS_LIST(STATUS_TEXT)
#undef STATUS_TEXT
};

const char *status_text(enum status status)
{
    CHECK((size_t)status < sizeof texts / sizeof texts[0]);
    return texts[status];
}

enum status status_from_errno(int number)
{
    switch (number) {
    case 0:
        return STATUS_OK;
    case ENOENT:
        return STATUS_NOT_FOUND;
    case EEXIST:
        return STATUS_EXISTS;
    case ENOSPC:
    case EDQUOT:
        return STATUS_DISK_FULL;
    case EACCES:
    case EPERM:
    case EROFS:
        return STATUS_PERMISSION;
    case EINVAL:
        return STATUS_INVALID;
    case EAGAIN:
    case EBUSY:
        return STATUS_BUSY;
    case ETIMEDOUT:
        return STATUS_TIMEOUT;
    case ECANCELED:
        return STATUS_CANCELED;
    default:
        return STATUS_IO;
    }
}

enum status error_set_list(struct error *error, enum status status, const char *format,
                           va_list args)
{
    if (error == NULL) {
        return status;
    }
    error->status = status;
    incident_redact(error->summary, sizeof error->summary, format, args);
    (void)vsnprintf(error->text, sizeof error->text, format, args); /* Cut is fine. */
    return status;
}

enum status error_set(struct error *error, enum status status, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)error_set_list(error, status, format, args); /* It returns @status. */
    va_end(args);
    return status;
}

static void append_cause(char *text, size_t size, const char *cause)
{
    size_t used = strlen(text);

    (void)snprintf(text + used, size - used, ": %s", cause); /* Cut is fine. */
}

enum status error_prefix(struct error *error, const char *format, ...)
{
    struct error old;
    va_list args;

    if (error == NULL) {
        return STATUS_IO;
    }
    old = *error;
    va_start(args, format);
    (void)error_set_list(error, old.status, format, args); /* The status stays. */
    va_end(args);
    append_cause(error->text, sizeof error->text, old.text);
    if (error->summary[0] != '\0') {
        append_cause(error->summary, sizeof error->summary, old.summary);
    }
    return error->status;
}

/* The summary is a copy, since the error may be gone when somebody asks for it. */
static _Thread_local struct {
    const char *text;
    char summary[ERROR_MAX_SUMMARY];
} quoted;

const char *error_quote(const struct error *error)
{
    quoted.text = error->text;
    memcpy(quoted.summary, error->summary, sizeof quoted.summary);
    return error->text;
}

const char *error_quoted_summary(const char *text)
{
    return text == quoted.text && quoted.summary[0] != '\0' ? quoted.summary : NULL;
}
