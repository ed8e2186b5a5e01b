/* Splits an export into lines, tolerating the changes that editors make.
 *
 * The input is plain or zstd-compressed. A byte-order mark, a CR before LF, and empty lines are
 * dropped, so they affect neither the lines nor their checksum. Memory use is bounded by the
 * longest line. Not thread-safe. */
#ifndef HOLDFAST_TOOLS_EXPORT_LINES_H
#define HOLDFAST_TOOLS_EXPORT_LINES_H

#include "storage/export/line.h"
#include "tools/client/cli_progress.h"

struct export_lines;

struct export_text {
    struct slice text;  /* Never empty; no line ending. Valid only during the callback. */
    uint64_t number;    /* Line number, from 1; empty lines count. */
    bool is_unfinished; /* True for a last line that has no line feed. */
};

/* Any status other than STATUS_OK stops the reading and is returned to the caller. */
typedef enum status (*export_text_cb)(void *data, const struct export_text *line,
                                      struct error *error);

struct export_lines *export_lines_open(export_text_cb cb, void *data);

/* feed() passes the next bytes, and finish() signals the end of the input. Both return
 * STATUS_INVALID for an unsupported encoding or compression, corrupt or truncated zstd data, or a
 * line longer than LIMIT_EXPORT_LINE_BYTES. */
MUST_USE enum status export_lines_feed(struct export_lines *lines, struct slice bytes,
                                       struct error *error);
MUST_USE enum status export_lines_finish(struct export_lines *lines, struct error *error);

/* Feed the whole regular file @fd, then finish. Can also return STATUS_IO, or STATUS_CANCELED
 * (interruption.h). */
MUST_USE enum status export_lines_read(struct export_lines *lines, int fd,
                                       struct progress *progress, struct error *error);

/* The line count and checksum that an end line must have after the lines read so far. During the
 * callback, the current line is not yet included. */
struct export_end export_lines_sum(const struct export_lines *lines);

void export_lines_close(struct export_lines *lines); /* Accepts NULL. */

#endif
