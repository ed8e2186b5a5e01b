#include "raft/log/ignored_errors.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <uv.h>

#include "base/core/incident.h"
#include "base/os/log.h"

/* Trace messages of libraft's uv_truncate.c. The first appears only on success; the second
 * follows both success and failure. */
#define TRUNCATED_TRACE        "uv truncate work cb ok"
#define TRUNCATION_ENDED_TRACE "uv truncate after work cb status:0"
/* Prefix of libraft's trace message (uv_finalize.c) when it fails to close a log segment. The
 * file name and the cause follow. */
#define NOT_CLOSED_TRACE "truncate segment "

static _Noreturn void stop(const char *failure, const char *detail)
{
    incident_report(INCIDENT_FATAL, "exit", failure, NULL);
    log_error("raft", "could not write to the log: %s: %s", failure, detail);
    _exit(EXIT_FAILURE);
}

void ignored_errors_watch(struct ignored_errors *errors, const char *message)
{
    if (strcmp(message, TRUNCATED_TRACE) == 0) {
        atomic_store(&errors->has_truncated, true);
    } else if (strcmp(message, TRUNCATION_ENDED_TRACE) == 0) {
        if (!atomic_exchange(&errors->has_truncated, false)) {
            stop("could not truncate a log segment",
                 "check the disk for errors and free space, and the limit of open files");
        }
    } else if (strncmp(message, NOT_CLOSED_TRACE, strlen(NOT_CLOSED_TRACE)) == 0) {
        /* A missing file is not fatal here: the next start checks the log for gaps (rule 5). */
        if (strstr(message, uv_strerror(UV_ENOENT)) == NULL) {
            stop("could not close a log segment", message + strlen(NOT_CLOSED_TRACE));
        }
    }
}
