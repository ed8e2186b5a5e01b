#include "base/core/incident.h"

#include <stdatomic.h>

#include "base/core/error.h"

static const struct incident_observer *current;
static _Atomic uint64_t totals[INCIDENT_N_OUTCOMES];

void incident_observe(const struct incident_observer *observer)
{
    current = observer;
}

bool incident_is_observed(void)
{
    return current != NULL;
}

void incident_redact(char *text, size_t size, const char *format, va_list arguments)
{
    va_list copy;

    text[0] = '\0';
    if (current == NULL) {
        return;
    }
    va_copy(copy, arguments);
    current->redact(text, size, format, copy);
    va_end(copy);
}

void incident_report(enum incident_kind kind, const char *subject, const char *message,
                     const char *backtrace)
{
    if (current != NULL) {
        current->report(kind, subject, message, backtrace);
    }
}

void incident_report_line(const char *subject, const char *format, va_list arguments)
{
    char message[2 * ERROR_MAX_SUMMARY];

    incident_redact(message, sizeof message, format, arguments);
    incident_report(INCIDENT_ERROR, subject, message, NULL);
}

void incident_count(enum incident_outcome outcome, uint64_t n)
{
    atomic_fetch_add(&totals[outcome], n);
}

uint64_t incident_total(enum incident_outcome outcome)
{
    return atomic_load(&totals[outcome]);
}
