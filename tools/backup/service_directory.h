/* The data directory that the settings of holdfast.service name. The unit can override them, so the
 * result is only for checks and advice. The main thread. */
#ifndef HOLDFAST_TOOLS_SERVICE_DIRECTORY_H
#define HOLDFAST_TOOLS_SERVICE_DIRECTORY_H

#include <limits.h>
#include <stdbool.h>

#include "base/core/error.h"

struct service_files {
    const char *settings;
    const char *environment; /* In the format of systemd's EnvironmentFile. */
};

/* Those of the Debian package. */
extern const struct service_files service_package_files;

/* @directory is "" if the files name none. A file that is missing or unreadable is skipped. After
 * an invalid line in the settings, @directory is as far as they were read. */
MUST_USE enum status service_directory_find(const struct service_files *files,
                                            char directory[PATH_MAX], struct error *error);

/* Also true for two paths that lead to one directory through a link or a bind mount. */
bool service_directory_is_same(const char *a, const char *b);

#endif
