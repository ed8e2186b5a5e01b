/* For tests: exports as text. What is wrong with one ends the test. */
#ifndef HOLDFAST_TESTS_LIB_EXPORT_TEXT_H
#define HOLDFAST_TESTS_LIB_EXPORT_TEXT_H

#include "storage/export/export.h"
#include "tests/lib/storage/state.h"

/* Remove the first line from @text, and return it without its line feed. */
struct slice export_text_next(struct slice *text);

/* Every line parses, the header comes first, and the end line fits the others. */
void export_text_check(struct slice text);

/* Replace @text with the checked export of @f, followed by a NUL that is not counted. */
void export_text_make(struct state_fixture *f, struct export_options options, struct buffer *text);

/* The number of times that @text has @part. */
unsigned export_text_count(struct slice text, const char *part);

#endif
