/* Escapes arbitrary bytes for a JSON string that is also safe to print on a terminal. Pure and
 * async-signal-safe. */
#ifndef HOLDFAST_BASE_ESCAPE_H
#define HOLDFAST_BASE_ESCAPE_H

#include "base/core/slice.h"

#define ESCAPE_BYTES 6U

/* Consume one character of *@text, which must not be empty. Write its escaped form to @escaped,
 * and return that form's size. A byte that is not valid UTF-8 becomes U+FFFD. */
size_t escape_next(struct slice *text, char escaped[ESCAPE_BYTES]);

#endif
