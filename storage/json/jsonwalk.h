/* Moves through text that is known to be JSON, such as a stored value. It checks nothing, so it is
 * much faster than jsontext.h.
 *
 * A *place* is the text from the first byte of a value to the end of the document. An empty place
 * means that there is no such value. Pure, any thread. */
#ifndef HOLDFAST_STORAGE_JSONWALK_H
#define HOLDFAST_STORAGE_JSONWALK_H

#include "base/core/buffer.h"

/* The first byte of the value; 0 for an empty place. */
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

/* The text after the value. */
struct slice jsonwalk_skip(struct slice place);

/* The first element of an array, or the first name of an object. */
struct slice jsonwalk_first(struct slice place);
/* The next one. @after is the text after the previous value. */
struct slice jsonwalk_next(struct slice after);

/* The bytes of the string at *@place, as jsontext_decode() gives them. Moves *@place after it. */
struct slice jsonwalk_string(struct slice *place, struct buffer *scratch);
/* The same for a member's name. Moves *@place to the member's value. */
struct slice jsonwalk_name(struct slice *place, struct buffer *scratch);

/* The member @name, if @place is an object that has it. */
struct slice jsonwalk_member(struct slice place, struct slice name, struct buffer *scratch);

#endif
