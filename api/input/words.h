/* Reads a JSON array of words, such as rights, from a request body. The state stores such a list
 * as one space-separated string. */
#ifndef HOLDFAST_API_WORDS_H
#define HOLDFAST_API_WORDS_H

#include "api/input/place.h"

struct words_rule {
    const char *name;    /* The name of the array field. */
    const char *example; /* A valid array, for error messages. */
    /* Append @word in its stored form, without spaces. Returns STATUS_INVALID for a bad word. */
    enum status (*append)(struct slice word, struct buffer *words, struct error *error);
    size_t most_bytes; /* Maximum size of the joined string. */
};

/* Read the array that @rule names into @words, allocated in the input's arena. An absent or null
 * field is rejected. */
MUST_USE enum status words_take(const struct place *place, const struct words_rule *rule,
                                struct text_field *words);

#endif
