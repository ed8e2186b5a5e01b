/* Normalizes JSON text to the form that feature level 1 stores: the result of document_parse() and
 * then document_write(), but without building the tree. No I/O or global state; usable on any
 * thread. */
#ifndef HOLDFAST_STORAGE_REWRITE_H
#define HOLDFAST_STORAGE_REWRITE_H

#include "base/core/buffer.h"

/* Append the normalized @text. Returns false if jsontext.h or document_parse() rejects it; the
 * caller must then discard the output. */
bool rewrite_document(struct slice text, struct buffer *rewritten);

#endif
