/* For tests: JSON of all kinds, made at random. One thread. */
#ifndef HOLDFAST_TESTS_LIB_RANDOM_JSON_H
#define HOLDFAST_TESTS_LIB_RANDOM_JSON_H

#include "base/core/buffer.h"

/* Append one value that document_parse() takes, at most @depth levels deep, with white space and
 * escapes here and there. Few names are used, so that documents share some. @random as for
 * random_next(). */
void random_json(uint64_t *random, unsigned depth, struct buffer *text);

#endif
