/* Reports errors and abnormal exits (incidents) to an observer: the error tracker in daemon/sentry.
 *
 * The text of an incident leaves the machine, so it must not contain client data or secrets. Until
 * an observer is set, nothing is reported. Any thread may call these functions; none allocates. */
#ifndef HOLDFAST_BASE_INCIDENT_H
#define HOLDFAST_BASE_INCIDENT_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum incident_kind {
    INCIDENT_ERROR, /* The process continues. */
    INCIDENT_FATAL  /* The process is about to exit. May be reported from a signal handler. */
};

struct incident_observer {
    /* See incident_redact(). */
    void (*redact)(char *text, size_t size, const char *format, va_list arguments);
    /* See incident_report(). */
    void (*report)(enum incident_kind kind, const char *subject, const char *message,
                   const char *backtrace);
};

/* Set the observer before other threads start. @observer must stay valid until exit. */
void incident_observe(const struct incident_observer *observer);
bool incident_is_observed(void);

/* Like vsnprintf(), but without the arguments that may be confidential. The text is empty if there
 * is no observer. The caller can still use @arguments afterwards. */
void incident_redact(char *text, size_t size, const char *format, va_list arguments);

/* Pass an incident to the observer. @message must be the same for all incidents with the same
 * cause. @backtrace may be NULL. The strings need only be valid during the call. */
void incident_report(enum incident_kind kind, const char *subject, const char *message,
                     const char *backtrace);

/* Redact an error-level log line, and report it as an incident. */
void incident_report_line(const char *subject, const char *format, va_list arguments);

/* What the observer did with incidents, for /metrics. */
enum incident_outcome { INCIDENT_SENT, INCIDENT_DROPPED, INCIDENT_N_OUTCOMES };

void incident_count(enum incident_outcome outcome, uint64_t n);
uint64_t incident_total(enum incident_outcome outcome);

#endif
