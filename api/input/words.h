/* Lists of words in a body, like rights: the state keeps them as one text, with blanks between
 * them. */
#ifndef HOLDFAST_API_WORDS_H
#define HOLDFAST_API_WORDS_H

#include "api/input/place.h"

struct words_rule {
    const char *name;    /* Of the list. */
    const char *example; /* Of a list. */
    /* Append @word as the state keeps it, without a blank in it. STATUS_INVALID with the reason. */
    enum status (*append)(struct slice word, struct buffer *words, struct error *error);
    size_t most_bytes; /* Of all words together. */
};

/* Refuses what is absent or null. The text is in the input's arena. */
MUST_USE enum status words_take(const struct place *place, const struct words_rule *rule,
                                struct text_field *words);

#endif
