/* Splits the bytes of an export into lines, however the file was saved.
 *
 * The bytes are plain or compressed with zstd. A byte-order mark, CR before LF, and empty lines are
 * dropped, so they change neither the lines nor their checksum. Memory is bounded by the longest
 * line. One thread. */
#ifndef HOLDFAST_TOOLS_EXPORT_LINES_H
#define HOLDFAST_TOOLS_EXPORT_LINES_H

#include "storage/export/line.h"
#include "tools/client/cli_progress.h"

struct export_lines;

struct export_text {
    struct slice text;  /* Not empty, and without its line end. Valid during the callback. */
    uint64_t number;    /* As an editor shows it, from 1. */
    bool is_unfinished; /* The file ends without a line feed after it. */
};

/* Any other status than STATUS_OK stops the reading, and is returned. */
typedef enum status (*export_text_cb)(void *data, const struct export_text *line,
                                      struct error *error);

struct export_lines *export_lines_open(export_text_cb cb, void *data);

/* Pass the next bytes, or announce that there are no more. STATUS_INVALID: another encoding or
 * compression, damaged or incomplete zstd data, or a line above LIMIT_EXPORT_LINE_BYTES. */
MUST_USE enum status export_lines_feed(struct export_lines *lines, struct slice bytes,
                                       struct error *error);
MUST_USE enum status export_lines_finish(struct export_lines *lines, struct error *error);

/* Both, for all of the regular file @fd. Also STATUS_IO, and STATUS_CANCELED (interruption.h). */
MUST_USE enum status export_lines_read(struct export_lines *lines, int fd,
                                       struct progress *progress, struct error *error);

/* The end line that fits the lines so far. In the callback, these are the lines before its own. */
struct export_end export_lines_sum(const struct export_lines *lines);

void export_lines_close(struct export_lines *lines); /* Accepts NULL. */

#endif
