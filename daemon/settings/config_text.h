/* The grammar of the configuration file: KEY = VALUE entries, and comments.
 *
 * An unquoted value extends to the end of its line, a comment or the next entry. Ambiguous input is
 * rejected. config_value.h describes escapes and variables. */
#ifndef HOLDFAST_DAEMON_CONFIG_TEXT_H
#define HOLDFAST_DAEMON_CONFIG_TEXT_H

#include "base/core/buffer.h"
#include "daemon/settings/options.h"

/* Apply the settings in @text to @options; empty values are ignored. On STATUS_INVALID, @error
 * is "PATH:LINE: reason". Appends a line to @warnings for each accepted but suspicious value. */
MUST_USE enum status config_text_read(struct slice text, const char *path, struct options *options,
                                      struct buffer *warnings, struct error *error);

#endif
