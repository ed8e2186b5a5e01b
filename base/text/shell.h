/* Quoting for the commands that messages advise. Pure. */
#ifndef HOLDFAST_BASE_SHELL_H
#define HOLDFAST_BASE_SHELL_H

#include "base/core/buffer.h"

/* Append @text as one word of a shell's command line. */
void shell_append_word(struct buffer *out, const char *text);

#endif
