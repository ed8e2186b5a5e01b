/* Helpers for parsing HTTP header values. */
#ifndef HOLDFAST_API_HEADER_VALUE_H
#define HOLDFAST_API_HEADER_VALUE_H

#include <strings.h>

#include "base/core/slice.h"

static inline bool equals_ignoring_case(struct slice text, const char *lower)
{
    return text.size == strlen(lower) &&
           (text.size == 0 || strncasecmp((const char *)text.data, lower, text.size) == 0);
}

/* Split @text at the first @mark: return the trimmed part before it, and set @rest to the rest. */
static inline struct slice cut(struct slice text, char mark, struct slice *rest)
{
    const uint8_t *at = text.size == 0 ? NULL : memchr(text.data, mark, text.size);
    size_t size = at == NULL ? text.size : (size_t)(at - text.data);

    *rest = at == NULL ? slice_of(NULL, 0) : slice_from(text, size + 1);
    return slice_trim(slice_of(text.data, size));
}

#endif
