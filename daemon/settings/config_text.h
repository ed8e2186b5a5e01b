/* The grammar of the configuration file: entries KEY = VALUE, and comments.
 *
 * A value without quotation marks continues to the end of its line, a comment or the next entry.
 * What could mean two things is refused. config_value.h has the escapes and variables. */
#ifndef HOLDFAST_DAEMON_CONFIG_TEXT_H
#define HOLDFAST_DAEMON_CONFIG_TEXT_H

#include "base/core/buffer.h"
#include "daemon/settings/options.h"

/* Set in @options what @text sets; an empty value sets nothing. STATUS_INVALID: "PATH:LINE: what is
 * wrong". @warnings gets a line for each thing that is accepted, but may not be meant. */
MUST_USE enum status config_text_read(struct slice text, const char *path, struct options *options,
                                      struct buffer *warnings, struct error *error);

#endif
