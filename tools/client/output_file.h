/* The file that a command writes for its user.
 *
 * A regular file is replaced only when the new one is whole: until then that grows beside it, as
 * PATH.partial. Anything else, such as a device or a pipe, is written to as it is, and never
 * replaced. "-" is standard output.
 *
 * One thread. */
#ifndef HOLDFAST_TOOLS_OUTPUT_FILE_H
#define HOLDFAST_TOOLS_OUTPUT_FILE_H

#include <stdbool.h>

#include "base/core/error.h"

struct output_file {
    int fd;
    bool is_stream; /* It takes the bytes once, in their order, and cannot be read. */
    bool is_stdout; /* Nothing else may be printed there. */
    /* Private. */
    char *path; /* What is replaced in the end; NULL: a stream. */
    char *partial;
};

/* STATUS_INVALID: a directory, or a terminal. STATUS_BUSY: another command writes this file. A pipe
 * is waited for until somebody reads it. From here on, writing to a pipe that nobody reads any more
 * fails, and does not end the process. */
MUST_USE enum status output_file_open(const char *path, struct output_file *file,
                                      struct error *error);

/* All was written: make it durable, and put it in its place. */
MUST_USE enum status output_file_finish(struct output_file *file, struct error *error);

/* Without output_file_finish() before, what was there is still there. */
void output_file_close(struct output_file *file);

#endif
