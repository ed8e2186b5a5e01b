/* Reads text files as editors save them: with a byte-order mark, as UTF-16, with CR or CR LF
 * line ends, or in a legacy encoding. The text is normalized, or rejected with an explanation. Any
 * thread that may block on disk I/O can call these functions. */
#ifndef HOLDFAST_BASE_SAVED_TEXT_H
#define HOLDFAST_BASE_SAVED_TEXT_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Strip a byte-order mark, and convert UTF-16 to UTF-8. Other encodings are left unchanged,
 * because non-ASCII bytes may be harmless; see saved_text_check(). Returns STATUS_INVALID for
 * UTF-32 or malformed UTF-16. @name identifies the text in the error message. */
MUST_USE enum status saved_text_decode(struct buffer *text, const char *name, struct error *error);

/* Returns STATUS_INVALID, naming the line in @error, if @text is not UTF-8 or contains a NUL. */
MUST_USE enum status saved_text_check(struct slice text, const char *name, struct error *error);

/* Read and decode a file. @text is set only on success, and the caller closes it. Returns
 * STATUS_TOO_LARGE if the file exceeds @most bytes; STATUS_NOT_FOUND, STATUS_PERMISSION or
 * STATUS_IO if it cannot be read; or the error of saved_text_decode(). */
MUST_USE enum status saved_text_read(const char *path, size_t most, struct buffer *text,
                                     struct error *error);

/* Move the first line of @text to @line, without its LF, CR LF or CR. False if @text is empty. */
bool saved_text_next_line(struct slice *text, struct slice *line);

/* Returns a copy of an environment variable's @value without surrounding quotes, which the env
 * files of containers often leave in place. The caller frees it. */
char *saved_text_unquote(const char *value);

#endif
