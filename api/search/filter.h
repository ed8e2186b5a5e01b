/* The filter of a search, evaluated on JSON text. The stores in the client libraries follow the
 * same rules, and share the test cases in clients/typescript/test/lib/store-filters.json. Any
 * thread may use a filter, but only one at a time. */
#ifndef HOLDFAST_API_FILTER_H
#define HOLDFAST_API_FILTER_H

#include "base/core/buffer.h"
#include "base/core/error.h"

#define FILTER_BYTES   (16U << 10)
#define FILTER_MEMBERS 32U

struct filter;

/* Compile @text, which must be valid JSON and is not retained. On STATUS_INVALID, @error names
 * the rule that the filter breaks. */
MUST_USE enum status filter_open(struct slice text, struct filter **filter, struct error *error);

/* The number of JSON members in the filter, including nested ones. This measures the filter's
 * cost, because testing one member may scan the whole value. */
unsigned filter_members(const struct filter *filter);

/* Test the JSON value that starts at @place (see jsonwalk.h). An empty @place counts as null. */
bool filter_matches(struct filter *filter, struct slice place);

void filter_close(struct filter *filter); /* Accepts NULL. */

#endif
