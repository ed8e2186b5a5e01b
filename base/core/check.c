#include "base/core/check.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/core/incident.h"
#include "base/core/shortage.h"

static void report_incident(const char *file, int line, const char *fact)
{
    char message[256];

    (void)snprintf(message, sizeof message, "%s:%d: assertion failed: %s", file, line, fact);
    incident_report(INCIDENT_FATAL, "check", message, NULL);
}

void check_failed(const char *file, int line, const char *fact)
{
    bool is_out_of_memory = errno == ENOMEM;

    /* Unbuffered and without the log: what failed may be the log itself. */
    (void)fprintf(stderr, "%s:%d: assertion failed: %s\n", file, line, fact);
    if (is_out_of_memory) { /* Some library calls fail for no other reason. */
        shortage_exit("an allocation failed");
    }
    report_incident(file, line, fact);
    abort();
}
