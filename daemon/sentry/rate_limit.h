/* Sentry's rate limits, as in https://develop.sentry.dev/sdk/rate-limiting/. Pure. */
#ifndef HOLDFAST_DAEMON_SENTRY_RATE_LIMIT_H
#define HOLDFAST_DAEMON_SENTRY_RATE_LIMIT_H

#include "base/net/exchange.h"

#define RATE_LIMIT_DEFAULT_S 60u      /* For a limit without a valid time. */
#define RATE_LIMIT_MOST_S    2678400u /* 31 days, the period of a quota. */

/* For how many seconds @answer forbids further events; 0 if it does not. @wall_s is the time since
 * 1970. */
uint64_t rate_limit_s(const struct exchange_answer *answer, uint64_t wall_s);

#endif
