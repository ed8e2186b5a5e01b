/* What a value in the configuration file stands for.
 *
 *   plain      ${NAME} and ${NAME:-DEFAULT} are replaced from the environment
 *   "double"   the same, and the escapes of C: \n, \x41, \101 and so on; \e is ESC, and before any
 *              other character, \ stands for that character
 *   'single'   only \\ and \' are escapes
 *
 * Between quotation marks, a \ at the end of a line joins it with the next one. Pure, but for the
 * environment. */
#ifndef HOLDFAST_DAEMON_CONFIG_VALUE_H
#define HOLDFAST_DAEMON_CONFIG_VALUE_H

#include "base/core/buffer.h"
#include "base/core/error.h"

enum config_quotes { CONFIG_QUOTES_NONE, CONFIG_QUOTES_SINGLE, CONFIG_QUOTES_DOUBLE };

/* Append to @value what @text, given without its quotation marks, stands for. @unset gets the name
 * of each variable that has neither a value nor a default, each followed by a NUL. STATUS_INVALID:
 * @error says why, but not where. */
MUST_USE enum status config_value_decode(struct slice text, enum config_quotes quotes,
                                         struct buffer *value, struct buffer *unset,
                                         struct error *error);

#endif
