/* Text for people: nothing that a server sent can move the cursor, ring the bell or hide other
 * text.
 *
 * What is unsafe: control characters of all kinds, characters that turn the direction of text, and
 * bytes that are not UTF-8. Pure, any thread. */
#ifndef HOLDFAST_TOOLS_CLI_TEXT_H
#define HOLDFAST_TOOLS_CLI_TEXT_H

#include "base/core/buffer.h"
#include "base/text/timestamp.h"

enum text_kind {
    TEXT_LINE,  /* Line breaks and tabs are unsafe as well. */
    TEXT_BLOCK, /* They are kept. */
    TEXT_JSON   /* As a block, but valid JSON stays valid and means the same. */
};

/* Append @text with all that is unsafe written as \uXXXX, or \xXX for a byte that is not UTF-8. */
void text_append_escaped(struct buffer *out, struct slice text, enum text_kind kind);

/* How many columns @text takes on a terminal, if it was escaped as a line. */
size_t text_width(struct slice text);

/* The longest start of @text that takes at most @columns; never cuts a character in two. */
struct slice text_cut(struct slice text, size_t columns);

/* A time in milliseconds since 1970, as RFC 3339 in UTC; "-" for 0. */
#define TEXT_TIME_BYTES TIMESTAMP_BYTES
void text_time(uint64_t ms, char text[TEXT_TIME_BYTES]);

#endif
