/* The output file of a command.
 *
 * A regular file is written as PATH.partial, and replaces PATH only when complete. Anything else,
 * such as a device or a pipe, is written in place and never replaced. "-" means standard output.
 *
 * Not thread-safe. */
#ifndef HOLDFAST_TOOLS_OUTPUT_FILE_H
#define HOLDFAST_TOOLS_OUTPUT_FILE_H

#include <stdbool.h>

#include "base/core/error.h"

struct output_file {
    int fd;
    bool is_stream; /* Sequential writes only: no seeking or reading back. */
    bool is_stdout; /* The file is standard output, so the caller must print nothing else there. */
    /* Private. */
    char *path; /* Final path of a regular file; NULL for a stream. */
    char *partial;
};

/* Returns STATUS_INVALID for a directory or terminal, and STATUS_BUSY if another command is
 * writing the file. Opening a FIFO blocks until it has a reader. Opening any stream makes the
 * process ignore SIGPIPE, so that writes to a closed pipe fail instead of killing it. */
MUST_USE enum status output_file_open(const char *path, struct output_file *file,
                                      struct error *error);

/* Call after the last write: sync the file and rename it to its final path. */
MUST_USE enum status output_file_finish(struct output_file *file, struct error *error);

/* Close @file. Unless output_file_finish() has renamed PATH.partial, it is deleted, and PATH is
 * left unchanged. */
void output_file_close(struct output_file *file);

#endif
