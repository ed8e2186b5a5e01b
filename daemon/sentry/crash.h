/* Reports a fatal signal as an incident, with a backtrace. The signal then has its earlier effect,
 * so that core dumps and the reports of sanitizers stay as they are. */
#ifndef HOLDFAST_DAEMON_SENTRY_CRASH_H
#define HOLDFAST_DAEMON_SENTRY_CRASH_H

/* Call it once, after segments_load() and before other threads start. SIGBUS is left to main.c. */
void crash_catch(void);

#endif
