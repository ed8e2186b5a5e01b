#include "daemon/restart.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/core/incident.h"
#include "base/os/log.h"
#include "base/os/thread.h"
#include "daemon/sentry/sentry.h"

/* The environment variable that carries struct restart_note. Its value begins with "drain" if
 * owns_drain is set, or else with "start". One of the suffixes below follows. */
#define VARIABLE "_HOLDFASTD_RESTART"

static const char *const suffixes[] = {
    [SNAPSHOT_FAULT_NONE] = "",
    [SNAPSHOT_FAULT_DAMAGE] = ",damaged",
    [SNAPSHOT_FAULT_READ_ERROR] = ",unreadable",
};

/* Prepared in advance, because restart_in_handler() cannot allocate. */
static char **arguments;
static char **plain_variables;

/* Returns a copy of the environment array with @setting as the value of VARIABLE; free() it.
 * This avoids setenv(), which is not thread-safe. */
static char **variables_with(const char *setting)
{
    struct buffer variables = BUFFER_EMPTY;
    char **entry = environ;

    buffer_append(&variables, (const void *)&setting, sizeof setting);
    do {
        if (*entry == NULL || strncmp(*entry, VARIABLE "=", strlen(VARIABLE "=")) != 0) {
            buffer_append(&variables, (const void *)entry, sizeof *entry);
        }
    } while (*entry++ != NULL);
    return (char **)(void *)variables.data;
}

struct restart_note restart_init(char **argv)
{
    const char *value = getenv(VARIABLE);
    struct restart_note note = {.owns_drain = false};

    arguments = argv;
    plain_variables = variables_with(VARIABLE "=start");
    if (value == NULL) {
        return note;
    }
    thread_set_name("holdfastd"); /* Restore the process name: execve() has set it to "exe". */
    note.owns_drain = strncmp(value, "drain", strlen("drain")) == 0;
    for (size_t i = 0; i < sizeof suffixes / sizeof suffixes[0]; i++) {
        if (strcmp(value + strcspn(value, ","), suffixes[i]) == 0) {
            note.snapshot_fault = (enum snapshot_fault)i;
        }
    }
    return note;
}

void restart_with(struct restart_note note)
{
    char setting[64];
    char **variables;
    const char *cause;

    (void)snprintf(setting, sizeof setting, VARIABLE "=%s%s", note.owns_drain ? "drain" : "start",
                   suffixes[note.snapshot_fault]); /* Cannot be truncated. */
    variables = variables_with(setting);
    sentry_note_stop();
    (void)execve("/proc/self/exe", arguments, variables);
    cause = strerror(errno);
    free((void *)variables);
    incident_report(INCIDENT_FATAL, "exit", "could not restart the process", NULL);
    log_error("daemon", "could not restart the process: %s", cause);
}

void restart_in_handler(void)
{
    (void)execve("/proc/self/exe", arguments, plain_variables); /* On failure, the caller exits. */
}
