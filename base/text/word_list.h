/* Lists in settings and arguments: words with commas, blanks or line breaks between them, in any
 * mixture. Pure. */
#ifndef HOLDFAST_BASE_WORD_LIST_H
#define HOLDFAST_BASE_WORD_LIST_H

#include "base/core/slice.h"

/* Is @c a blank or part of a line break? */
bool word_list_is_blank(uint8_t c);

/* Take the first word off @list; false if there is none left. */
bool word_list_next(struct slice *list, struct slice *word);

/* The same for URLs, which may have commas inside: only one before a blank, the end, another URL
 * (NAME://) or one of @others ends a word. @others ends with NULL. */
bool word_list_next_url(struct slice *list, const char *const *others, struct slice *word);

#endif
