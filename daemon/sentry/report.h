/* What is reported about one error or abnormal exit, and its form as a Sentry envelope. */
#ifndef HOLDFAST_DAEMON_SENTRY_REPORT_H
#define HOLDFAST_DAEMON_SENTRY_REPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/buffer.h"

#define REPORT_ID_BYTES 32u

/* All strings are printable ASCII. */
struct report {
    char id[REPORT_ID_BYTES + 1]; /* A server stores one event, however often it gets this ID. */
    char version[48];
    char subject[24]; /* With the message, it is the fingerprint. */
    char message[512];
    char backtrace[1280]; /* Empty: none. */
    uint64_t time_ms;     /* Since 1970; 0: unknown. */
    uint64_t count;       /* Of the occurrences that it stands for. */
    bool is_fatal;
};

/* Fill in all but the ID, for one occurrence without a time. @backtrace may be NULL. Allowed in a
 * signal handler. */
void report_init(struct report *report, bool is_fatal, const char *subject, const char *message,
                 const char *backtrace);

void report_make_id(char id[REPORT_ID_BYTES + 1]);

bool report_has_same_cause(const struct report *a, const struct report *b);

/* Append the body of a request with this event. @node and @environment are UTF-8. */
void report_write_envelope(const struct report *report, const char *node, const char *environment,
                           uint64_t now_ms, struct buffer *envelope);

#endif
