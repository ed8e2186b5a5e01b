/* JSON text as the programs of the first feature level store it: what document_write() makes of
 * what document_parse() has read, but without the tree. Pure, any thread. */
#ifndef HOLDFAST_STORAGE_REWRITE_H
#define HOLDFAST_STORAGE_REWRITE_H

#include "base/core/buffer.h"

/* Append the rewritten @text. False: jsontext.h or document_parse() refuses it, and what was
 * appended is of no use. */
bool rewrite_document(struct slice text, struct buffer *rewritten);

#endif
