/* What people write into the configuration file becomes what libconfuse reads: KEY = "VALUE".
 *
 * libconfuse takes "//" and "#" anywhere outside quotation marks for the start of a comment, ends a
 * value without them at "=" and ",", and takes the next line's key for a value that is missing.
 * Here such a value goes on to the end of its line, and what could mean two things is refused.
 * Pure, but for the environment. */
#ifndef HOLDFAST_DAEMON_CONFIG_TEXT_H
#define HOLDFAST_DAEMON_CONFIG_TEXT_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Append to @out, with each entry in the line that it has in @text. STATUS_INVALID: "PATH:LINE:
 * what is wrong". @warnings gets a line for each thing that is taken, but may not be meant. */
MUST_USE enum status config_text_prepare(struct slice text, const char *path, struct buffer *out,
                                         struct buffer *warnings, struct error *error);

#endif
