/* Text as people save it: with a byte-order mark, as UTF-16, with the line ends of another system,
 * or in a legacy encoding. It becomes what a clean file would be, or a message says what is wrong.
 * Any thread that may wait for a disk. */
#ifndef HOLDFAST_BASE_SAVED_TEXT_H
#define HOLDFAST_BASE_SAVED_TEXT_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Skip a byte-order mark, and make UTF-8 of UTF-16. Any other encoding stays as it is, as bytes
 * that are not ASCII may be right where they are: see saved_text_check(). STATUS_INVALID, with
 * @name, the file's or another: it is UTF-32, or broken UTF-16. */
MUST_USE enum status saved_text_decode(struct buffer *text, const char *name, struct error *error);

/* STATUS_INVALID if @text is not UTF-8, or has NULs: names the line, and what to do. */
MUST_USE enum status saved_text_check(struct slice text, const char *name, struct error *error);

/* The text of a file, decoded; the caller closes @text, which is set on success only.
 * STATUS_NOT_FOUND, STATUS_PERMISSION, STATUS_IO; STATUS_TOO_LARGE: it has more than @most bytes;
 * and as above. */
MUST_USE enum status saved_text_read(const char *path, size_t most, struct buffer *text,
                                     struct error *error);

/* Take the first line off @text, without its end (LF, CR LF or CR); false if nothing is left. */
bool saved_text_next_line(struct slice *text, struct slice *line);

/* The value of a variable, for free(), without the quotation marks around it, which files of
 * variables, as containers read them, often leave there. */
char *saved_text_unquote(const char *value);

#endif
