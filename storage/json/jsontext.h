/* A JSON reader that validates the grammar of RFC 8259 without converting values. It therefore
 * preserves what native types would lose: all digits of a number, and an unpaired surrogate at the
 * end of a string that JavaScript has truncated. Duplicate member names are rejected, because
 * parsers disagree on their meaning.
 *
 * A reader makes a single pass over the text. After an error, its functions do nothing, and
 * jsontext_finish() reports the reason. No I/O or global state; usable on any thread. */
#ifndef HOLDFAST_STORAGE_JSONTEXT_H
#define HOLDFAST_STORAGE_JSONTEXT_H

#include "base/core/buffer.h"
#include "base/core/error.h"

struct jsontext {
    /* Private. */
    struct slice text;
    size_t at;
    unsigned depth;
    unsigned spare_levels;
    size_t n_loose;      /* Count of the spaces and escapes read that compaction may rewrite. */
    struct buffer names; /* Stack of the hashes of member names in all open objects. */
    const char *refusal; /* The first error, found at offset @at; NULL if none. */
};

/* Iteration state for one object or array. */
struct jsontext_inside {
    uint8_t end;
    bool has_begun;
    size_t names; /* Offset of this object's first hash in the reader's @names. */
};

/* Start reading @text, which is borrowed until jsontext_finish(). Skips a byte-order mark. */
void jsontext_begin(struct jsontext *reader, struct slice text);

/* Raise the depth limit for reading a response, which wraps stored values in further levels. */
void jsontext_allow_envelope(struct jsontext *reader);

/* Skip white space and return the next byte; 0 at the end of the text or after an error. */
uint8_t jsontext_peek(struct jsontext *reader);

/* Validate and skip the next value. Returns its unchanged text, or an empty slice on error. */
struct slice jsontext_skip(struct jsontext *reader);

/* Like jsontext_skip(), but return compact text: no white space, and UTF-8 instead of escapes where
 * possible. The result borrows from the input, or from @scratch if it had to be rewritten. */
struct slice jsontext_take(struct jsontext *reader, struct buffer *scratch);

/* Enter the next value, which jsontext_peek() must have shown to be an object or an array. */
struct jsontext_inside jsontext_enter(struct jsontext *reader);

/* Advance to the next member or element, which the caller must then skip, take or enter. For an
 * object, @name is set to the member's name, including quotes. Returns false after consuming the
 * closing bracket, or on error. */
bool jsontext_next(struct jsontext *reader, struct jsontext_inside *inside, struct slice *name);

/* Unquote and unescape @string. The result is UTF-8, except that an unpaired surrogate is encoded
 * as three bytes. It borrows from @string, or from @scratch if there were escapes. */
struct slice jsontext_decode(struct slice string, struct buffer *scratch);

/* Parse @text as a whole number. As in JSON Schema's "integer", 3600000, 3600000.0 and 3.6E6 are
 * equal, because languages with a single number type may write any of them. Returns false if @text
 * is not a number, has a fraction, or is out of range. */
bool jsontext_whole(struct slice text, bool *is_negative, uint64_t *number);
bool jsontext_integer(struct slice text, int64_t *integer);

/* Release the reader. Unless the text was exactly one valid value, returns STATUS_INVALID with the
 * position and reason in @error. */
MUST_USE enum status jsontext_finish(struct jsontext *reader, struct error *error);

/* Check that *@text is exactly one JSON value, and strip a leading byte-order mark from it. */
MUST_USE enum status jsontext_check(struct slice *text, struct error *error);

#endif
