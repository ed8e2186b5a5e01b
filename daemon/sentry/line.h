/* Builds a line of printable ASCII in a fixed array. What does not fit is cut off, and other bytes
 * become "?". Unlike snprintf(), it is allowed in a signal handler. */
#ifndef HOLDFAST_DAEMON_SENTRY_LINE_H
#define HOLDFAST_DAEMON_SENTRY_LINE_H

#include <stddef.h>
#include <stdint.h>

struct line {
    char *text; /* Always ends with NUL. */
    size_t size;
    size_t used;
};

/* An empty line in @text, which has @size bytes. */
struct line line_in(char *text, size_t size);

void line_add(struct line *line, const char *text);
/* At most @most bytes of @text. */
void line_add_part(struct line *line, const char *text, size_t most);
void line_add_hex(struct line *line, uint64_t number);

/* Replace the content of @to, which has @size bytes. */
void line_copy(char *to, size_t size, const char *text);

#endif
