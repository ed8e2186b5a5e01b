/* Compares two versions of an OpenAPI document: does the later one keep what the earlier promised?
 *
 * Broken is what makes a program fail that was written against the earlier one:
 * - a path, method, parameter, status, content type, field, value or type is missing
 * - a request has to have something that was optional, or a smaller limit applies to it
 * - an answer may lack a field that was always there, or a field may have a new type (null, say)
 *
 * What is new and optional, and texts, are no difference; neither is a limit that the earlier one
 * did not mention, as it may have been there. */
#ifndef HOLDFAST_TESTS_OPENAPI_COMPARISON_H
#define HOLDFAST_TESTS_OPENAPI_COMPARISON_H

#include <jansson.h>

#include "base/core/buffer.h"

/* Append a line to @broken for each difference. References lead to "#/components/KIND/NAME" only,
 * and not back to themselves. */
void openapi_compare(const json_t *earlier, const json_t *later, struct buffer *broken);

#endif
