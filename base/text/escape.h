/* Any bytes as the inside of a JSON string that is safe to show on a terminal. Pure, and allowed in
 * a signal handler. */
#ifndef HOLDFAST_BASE_ESCAPE_H
#define HOLDFAST_BASE_ESCAPE_H

#include "base/core/slice.h"

#define ESCAPE_BYTES 6U

/* Take one character from *@text, which is not empty, write it to @escaped, and return its size
 * there. A byte that is not UTF-8 becomes U+FFFD. */
size_t escape_next(struct slice *text, char escaped[ESCAPE_BYTES]);

#endif
