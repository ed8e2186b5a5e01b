/* Decodes a value in the configuration file, depending on its quotation marks:
 *
 *   plain      ${NAME} and ${NAME:-DEFAULT} are replaced from the environment
 *   "double"   variables as above, and C escapes: \n, \x41, \101 and so on; \e is ESC, and a
 *              backslash before any other character yields that character
 *   'single'   only \\ and \' are escapes
 *
 * Between quotation marks, a \ at the end of a line joins it with the next one. Pure, except that
 * it reads the environment. */
#ifndef HOLDFAST_DAEMON_CONFIG_VALUE_H
#define HOLDFAST_DAEMON_CONFIG_VALUE_H

#include "base/core/buffer.h"
#include "base/core/error.h"

enum config_quotes { CONFIG_QUOTES_NONE, CONFIG_QUOTES_SINGLE, CONFIG_QUOTES_DOUBLE };

/* Decode @text, which excludes its quotation marks, and append the result to @value. Appends to
 * @unset the NUL-terminated name of each variable that has neither a value nor a default. On
 * STATUS_INVALID, @error has the reason, but no file or line. */
MUST_USE enum status config_value_decode(struct slice text, enum config_quotes quotes,
                                         struct buffer *value, struct buffer *unset,
                                         struct error *error);

#endif
