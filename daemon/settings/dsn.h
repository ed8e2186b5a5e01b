/* Parses a Sentry DSN: SCHEME://KEY[:SECRET]@HOST[:PORT][/PATH]/PROJECT. Has no side effects. */
#ifndef HOLDFAST_DAEMON_SENTRY_DSN_H
#define HOLDFAST_DAEMON_SENTRY_DSN_H

#include "base/core/error.h"

#define DSN_MAX_BYTES 1024u

struct dsn {
    char url[DSN_MAX_BYTES + 32];  /* Sentry's envelope endpoint. Does not contain the key. */
    char auth[DSN_MAX_BYTES + 64]; /* The value of the header X-Sentry-Auth. */
};

/* On STATUS_INVALID, @error describes the cause, and never contains the key or the secret. */
MUST_USE enum status dsn_parse(const char *text, struct dsn *dsn, struct error *error);

#endif
