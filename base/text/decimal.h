/* Unsigned decimal numbers. Unlike strtoull(), these functions accept no blank and no sign, and
 * need no terminating NUL. They set *@number only on success. */
#ifndef HOLDFAST_BASE_DECIMAL_H
#define HOLDFAST_BASE_DECIMAL_H

#include "base/core/slice.h"

/* False unless @text is one or more digits whose value fits in 64 bits. */
bool decimal_parse(struct slice text, uint64_t *number);

/* The same, but also false for a leading zero, so that each number has one spelling. */
bool decimal_parse_canonical(struct slice text, uint64_t *number);

#endif
