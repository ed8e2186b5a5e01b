/* Ctrl-C handling for commands that must clean up. The first SIGINT, SIGTERM or SIGHUP only sets
 * a flag; another one at least a second later kills the process. Thread-safe. */
#ifndef HOLDFAST_TOOLS_INTERRUPTION_H
#define HOLDFAST_TOOLS_INTERRUPTION_H

#include <stdbool.h>

#include "base/core/error.h"

/* Install the handlers. Signals that are already ignored, as under nohup, stay ignored. */
void interruption_catch(void);

/* Returns STATUS_CANCELED once a signal has been received. @error may be NULL. */
MUST_USE enum status interruption_check(struct error *error);

/* interruption_check() as an is_canceled callback for repositories. @data is unused. */
bool interruption_is_canceled(void *data);

#endif
