/* Reads the configuration file, in any encoding and with any line ends that editors save. Used
 * once, before threads start. */
#ifndef HOLDFAST_DAEMON_CONFIG_FILE_H
#define HOLDFAST_DAEMON_CONFIG_FILE_H

#include "base/core/buffer.h"
#include "daemon/settings/options.h"

/* Set what the file at @path sets; an empty value sets nothing. STATUS_INVALID, with the line.
 * @warnings: see config_text.h. */
MUST_USE enum status config_file_read(const char *path, struct options *options,
                                      struct buffer *warnings, struct error *error);

#endif
