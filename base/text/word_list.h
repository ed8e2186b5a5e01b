/* Splits lists in settings and arguments into words, which are separated by any mixture of
 * commas, blanks and line breaks. Pure functions. */
#ifndef HOLDFAST_BASE_WORD_LIST_H
#define HOLDFAST_BASE_WORD_LIST_H

#include "base/core/slice.h"

/* Is @c a blank or part of a line break? */
bool word_list_is_blank(uint8_t c);

/* Move the next word of @list to @word. Returns false if no word is left. */
bool word_list_next(struct slice *list, struct slice *word);

/* Like word_list_next(), for URLs that may contain commas. A comma only ends a word if it
 * precedes a separator, the end, another URL (NAME://), or a word in the NULL-terminated array
 * @others. */
bool word_list_next_url(struct slice *list, const char *const *others, struct slice *word);

#endif
