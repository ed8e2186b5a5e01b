/* Ctrl-C for commands that have to clean up: the first SIGINT, SIGTERM or SIGHUP only sets a flag,
 * and another one, at least a second later, kills the process. Any thread. */
#ifndef HOLDFAST_TOOLS_INTERRUPTION_H
#define HOLDFAST_TOOLS_INTERRUPTION_H

#include <stdbool.h>

#include "base/core/error.h"

/* Signals that the process was started to ignore, as by nohup, stay ignored. */
void interruption_catch(void);

/* STATUS_CANCELED once a signal has come. @error may be NULL. */
MUST_USE enum status interruption_check(struct error *error);

/* The same as a callback for repositories. @data is not used. */
bool interruption_is_canceled(void *data);

#endif
