/* Finds the data directory configured in the settings of holdfast.service. The systemd unit can
 * override them, so use the result only for checks and advice. Main thread only. */
#ifndef HOLDFAST_TOOLS_SERVICE_DIRECTORY_H
#define HOLDFAST_TOOLS_SERVICE_DIRECTORY_H

#include <limits.h>
#include <stdbool.h>

#include "base/core/error.h"

struct service_files {
    const char *settings;
    const char *environment; /* Variables in the format of systemd's EnvironmentFile. */
};

/* The paths that the Debian package uses. */
extern const struct service_files service_package_files;

/* Store the configured data directory in @directory, or "" if @files specify none. Missing and
 * unreadable files are skipped. An invalid line in the settings is an error, but @directory still
 * reflects the lines read before it. */
MUST_USE enum status service_directory_find(const struct service_files *files,
                                            char directory[PATH_MAX], struct error *error);

/* True if @a and @b are the same directory, even through a symbolic link or a bind mount. */
bool service_directory_is_same(const char *a, const char *b);

#endif
