#include "base/text/word_list.h"

#include <ctype.h>

bool word_list_is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static bool is_separator(uint8_t c)
{
    return c == ',' || word_list_is_blank(c);
}

static void skip_separators(struct slice *list)
{
    while (list->size > 0 && is_separator(list->data[0])) {
        *list = slice_from(*list, 1);
    }
}

/* Move the first @size bytes of @list to @word. Returns false if @size is 0. */
static bool take(struct slice *list, size_t size, struct slice *word)
{
    *word = slice_of(list->data, size);
    *list = slice_from(*list, size);
    return size > 0;
}

bool word_list_next(struct slice *list, struct slice *word)
{
    size_t size = 0;

    skip_separators(list);
    while (size < list->size && !is_separator(list->data[size])) {
        size++;
    }
    return take(list, size, word);
}

/* True if @text starts with a URL scheme (NAME://). */
static bool begins_url(struct slice text)
{
    size_t size = 0;

    while (size < text.size && isalnum(text.data[size])) {
        size++;
    }
    return size > 0 && slice_starts_with(slice_from(text, size), slice_of_string("://"));
}

/* True if the comma before @rest separates two words, rather than being part of a URL. */
static bool begins_word(struct slice rest, const char *const *others)
{
    if (rest.size == 0 || is_separator(rest.data[0]) || begins_url(rest)) {
        return true;
    }
    for (; *others != NULL; others++) {
        size_t size = strlen(*others);

        if (slice_starts_with(rest, slice_of_string(*others)) &&
            (rest.size == size || is_separator(rest.data[size]))) {
            return true;
        }
    }
    return false;
}

bool word_list_next_url(struct slice *list, const char *const *others, struct slice *word)
{
    size_t size = 0;

    skip_separators(list);
    while (size < list->size && !word_list_is_blank(list->data[size]) &&
           (list->data[size] != ',' || !begins_word(slice_from(*list, size + 1), others))) {
        size++;
    }
    return take(list, size, word);
}
