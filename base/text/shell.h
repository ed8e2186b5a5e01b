/* Shell quoting, for commands that messages suggest to the user. Pure. */
#ifndef HOLDFAST_BASE_SHELL_H
#define HOLDFAST_BASE_SHELL_H

#include "base/core/buffer.h"

/* Append @text as a single shell word, quoted if necessary. */
void shell_append_word(struct buffer *out, const char *text);

#endif
