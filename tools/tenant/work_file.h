/* A temporary file without a name, which is gone when it is closed or the process ends. */
#ifndef HOLDFAST_TOOLS_WORK_FILE_H
#define HOLDFAST_TOOLS_WORK_FILE_H

#include <stdio.h>

#include "base/core/error.h"
#include "base/core/slice.h"

/* Zeroed: not open. */
struct work_file {
    FILE *stream;
    const char *directory; /* Borrowed. */
};

/* All of these give the status of errno, such as STATUS_DISK_FULL, and name --work-dir. */
MUST_USE enum status work_file_open(struct work_file *file, const char *directory,
                                    struct error *error);
MUST_USE enum status work_file_write(struct work_file *file, struct slice bytes,
                                     struct error *error);

/* Finish writing. The file is then read from its start, here or through fileno(). */
MUST_USE enum status work_file_rewind(struct work_file *file, struct error *error);

/* The next @size bytes. STATUS_END: there are no more. */
MUST_USE enum status work_file_read(struct work_file *file, void *bytes, size_t size,
                                    struct error *error);

void work_file_close(struct work_file *file);

#endif
