/* JSON as text: the grammar of RFC 8259, without making values of it. So what comes out is what
 * went in, also what no other type holds: all digits of a number, and half of an emoji at the end
 * of a string that JavaScript has cut. No object has a name twice, as programs would not agree on
 * what it means.
 *
 * A reader goes over the text once, from outside to inside. After a refusal all its functions do
 * nothing, and jsontext_finish() tells the reason. Pure, any thread. */
#ifndef HOLDFAST_STORAGE_JSONTEXT_H
#define HOLDFAST_STORAGE_JSONTEXT_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* The feature level (feature.h) whose programs store and merge any JSON text. Those below refuse
 * what document_parse() refuses. */
#define JSONTEXT_LEVEL 2

struct jsontext {
    /* Private. */
    struct slice text;
    size_t at;
    unsigned depth;
    unsigned spare_levels;
    size_t n_loose;      /* White space and escapes so far that compact text does not have. */
    struct buffer names; /* The hashes of those in the objects that are open. */
    const char *refusal; /* What is wrong at @at; NULL: nothing. */
};

/* The inside of an object or an array. */
struct jsontext_inside {
    uint8_t end;
    bool has_begun;
    size_t names; /* Where those of the object begin. */
};

/* Begin to read @text, which stays where it is, until jsontext_finish(). A byte-order mark is
 * skipped.
 */
void jsontext_begin(struct jsontext *reader, struct slice text);

/* The text is a response, which puts levels of its own around the values that a node accepted. */
void jsontext_allow_envelope(struct jsontext *reader);

/* The byte that the next value begins with; 0: none does. */
uint8_t jsontext_peek(struct jsontext *reader);

/* Go over the next value; gives its text as it is, empty if it was refused. */
struct slice jsontext_skip(struct jsontext *reader);

/* The same as compact text: without white space, and with UTF-8 instead of escapes where it can
 * be. Borrows from the text, or from @scratch if anything had to change. */
struct slice jsontext_take(struct jsontext *reader, struct buffer *scratch);

/* Enter the object or array that comes next, as jsontext_peek() told. */
struct jsontext_inside jsontext_enter(struct jsontext *reader);

/* Go to the next value inside, which is then skipped, taken or entered. False: it has ended, and
 * was left, or something was refused. @name is that of an object's member, with its quotes. */
bool jsontext_next(struct jsontext *reader, struct jsontext_inside *inside, struct slice *name);

/* The bytes of @string, which has its quotes: UTF-8, except that half of a surrogate pair becomes
 * three bytes of its own. Borrows from it, or from @scratch if it has escapes. */
struct slice jsontext_decode(struct slice string, struct buffer *scratch);

/* Is @text a whole number? 3600000, 3600000.0 and 3.6E6 are the same one (JSON Schema, "integer"),
 * and languages that know only one kind of number write any of them. False: it is no number, has a
 * fraction, or is too large. */
bool jsontext_whole(struct slice text, bool *is_negative, uint64_t *number);
bool jsontext_integer(struct slice text, int64_t *integer);

/* Was the whole text one value? STATUS_INVALID with the place and the reason. */
MUST_USE enum status jsontext_finish(struct jsontext *reader, struct error *error);

/* Is *@text one value? Takes a byte-order mark off it. */
MUST_USE enum status jsontext_check(struct slice *text, struct error *error);

#endif
