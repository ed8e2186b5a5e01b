/* Reads the configuration file, in the encodings and with the line endings that editors commonly
 * save. Used once, before threads start. */
#ifndef HOLDFAST_DAEMON_CONFIG_FILE_H
#define HOLDFAST_DAEMON_CONFIG_FILE_H

#include "base/core/buffer.h"
#include "daemon/settings/options.h"

/* Apply the settings in the file at @path to @options; empty values are ignored. Returns
 * STATUS_INVALID on failure. See config_text.h for the error's format and for @warnings. */
MUST_USE enum status config_file_read(const char *path, struct options *options,
                                      struct buffer *warnings, struct error *error);

#endif
