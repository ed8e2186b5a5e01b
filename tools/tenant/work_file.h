/* An unlinked temporary file, which disappears when it is closed or the process exits. */
#ifndef HOLDFAST_TOOLS_WORK_FILE_H
#define HOLDFAST_TOOLS_WORK_FILE_H

#include <stdio.h>

#include "base/core/error.h"
#include "base/core/slice.h"

/* A zeroed struct is a closed file. */
struct work_file {
    FILE *stream;
    const char *directory; /* Borrowed. */
};

/* On failure, these functions return the status for errno, such as STATUS_DISK_FULL, with a
 * message that suggests --work-dir. */
MUST_USE enum status work_file_open(struct work_file *file, const char *directory,
                                    struct error *error);
MUST_USE enum status work_file_write(struct work_file *file, struct slice bytes,
                                     struct error *error);

/* Flush and seek to the start, for reading with work_file_read() or through fileno(). */
MUST_USE enum status work_file_rewind(struct work_file *file, struct error *error);

/* Read the next @size bytes. Returns STATUS_END at the end of the file. */
MUST_USE enum status work_file_read(struct work_file *file, void *bytes, size_t size,
                                    struct error *error);

void work_file_close(struct work_file *file);

#endif
