/* Navigates text that is known to be valid JSON, such as a stored value. It validates nothing, so
 * it is much faster than jsontext.h.
 *
 * A *place* is the text from the first byte of a value to the end of the document. An empty place
 * means that the value does not exist. No I/O or global state; usable on any thread. */
#ifndef HOLDFAST_STORAGE_JSONWALK_H
#define HOLDFAST_STORAGE_JSONWALK_H

#include "base/core/buffer.h"

/* The first byte of the value at @place, which identifies its type; 0 if @place is empty. */
static inline uint8_t jsonwalk_kind(struct slice place)
{
    return place.size == 0 ? 0 : place.data[0];
}

/* @text without the white space at its start. */
static inline struct slice jsonwalk_start(struct slice text)
{
    while (text.size > 0 && text.data[0] <= ' ') {
        text.data++;
        text.size--;
    }
    return text;
}

/* Return the text that follows the value at @place. */
struct slice jsonwalk_skip(struct slice place);

/* Return the place of an array's first element, or of an object's first member name. */
struct slice jsonwalk_first(struct slice place);
/* Return the place of the next element or name. @after is the text after the previous value. */
struct slice jsonwalk_next(struct slice after);

/* Decode the string at *@place with jsontext_decode(), and advance *@place past it. */
struct slice jsonwalk_string(struct slice *place, struct buffer *scratch);
/* Like jsonwalk_string() for a member name, but advance *@place to the member's value. */
struct slice jsonwalk_name(struct slice *place, struct buffer *scratch);

/* Return the place of the value of member @name; empty unless @place is an object that has it. */
struct slice jsonwalk_member(struct slice place, struct slice name, struct buffer *scratch);

#endif
